"""A Django application with the pages that libraries_test.py describes. Its users are in a file in the working directory."""

import os
from pathlib import Path

import django
import redis.backoff
import redis.retry
from django.conf import settings
from django.contrib import auth
from django.core.management import call_command
from django.http import HttpResponse
from django.urls import path

manual = (Path(__file__).resolve().parents[3] / "docs/operate/proxy.md").read_text()
options = eval("{" + manual.split("```python\n")[1].split("```")[0] + "}", {"redis": redis})

settings.configure(
    CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": os.environ["REDIS_URL"], "OPTIONS": options}},
    SESSION_ENGINE="django.contrib.sessions.backends.cache",
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "users.sqlite3"}},
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes"],
    MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware", "django.contrib.auth.middleware.AuthenticationMiddleware"],
    ALLOWED_HOSTS=["127.0.0.1"], ROOT_URLCONF=__name__, SECRET_KEY="only for this test")


def log_in(request, name):
    auth.login(request, auth.get_user_model().objects.create_user(name))
    return HttpResponse("welcome")


def visit(request):
    if not request.user.is_authenticated:
        return HttpResponse("nobody")
    request.session["visits"] = request.session.get("visits", 0) + 1
    return HttpResponse(f"{request.user} {request.session['visits']}")


def log_out(request):
    auth.logout(request)
    return HttpResponse("goodbye")


urlpatterns = [path("login/<name>", log_in), path("visit", visit), path("logout", log_out)]

django.setup()
call_command("migrate", verbosity=0)
call_command("runserver", f"127.0.0.1:{os.environ['PORT']}", "--noreload")
