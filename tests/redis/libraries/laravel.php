<?php
// Uses Laravel's cache, sessions, locks and limiters as its manual says. REDIS_URL names the server, and the argument the client.
require 'Illuminate/autoload.php';
require 'Predis/autoload.php';

function expect($wanted, $got)
{
    if ($wanted !== $got) {
        throw new Exception('expected ' . json_encode($wanted) . ', got ' . json_encode($got));
    }
}

$app = new Illuminate\Foundation\Application(getcwd());
$app->instance('config', new Illuminate\Config\Repository([
    'database' => ['redis' => ['client' => $argv[1], 'options' => ['prefix' => 'shop_'], 'default' => ['url' => env('REDIS_URL')]]],
    'cache' => ['default' => 'redis', 'prefix' => 'cache', 'stores' => ['redis' => ['driver' => 'redis']]],
    'session' => ['driver' => 'redis', 'lifetime' => 120, 'cookie' => 'session'],
]));
$app->register(Illuminate\Redis\RedisServiceProvider::class);
$app->register(Illuminate\Cache\CacheServiceProvider::class);
$app->register(Illuminate\Session\SessionServiceProvider::class);

$cache = $app['cache'];
$cache->putMany(['a' => 'one', 'b' => [2]], 60);
expect([false, true], [$cache->add('a', 'x', 60), $cache->add('c', 'x', 60)]);
expect(['a' => 'one', 'b' => [2], 'absent' => null], $cache->many(['a', 'b', 'absent']));
expect([5, 3, true], [$cache->increment('n', 5), $cache->decrement('n', 2), $cache->forget('n')]);

$session = $app['session']->driver();
$session->put('user', 'ann');
$session->save();
$session->flush();
$session->start();
expect('ann', $session->get('user'));

foreach ([60, 0] as $seconds) {
    [$first, $second] = [$cache->lock('lock', $seconds), $cache->lock('lock', $seconds)];
    expect([true, false, false, true], [$first->get(), $second->get(), $second->release(), $first->release()]);
}

$limiter = $app->make(Illuminate\Cache\RateLimiter::class);
expect([true, true, false], array_map(fn () => $limiter->attempt('ann', 2, fn () => true), [1, 2, 3]));

$throttle = fn () => $app['redis']->throttle('throttle')->allow(2)->every(60)->block(0)->then(fn () => 'in', fn () => 'out');
expect(['in', 'in', 'out'], [$throttle(), $throttle(), $throttle()]);
expect(true, (new Illuminate\Redis\Limiters\DurationLimiter($app['redis']->connection(), 'throttle', 2, 60))->tooManyAttempts());

$funnel = fn ($work) => $app['redis']->funnel('funnel')->limit(1)->block(0)->then($work, fn () => 'out');
expect(['out', 'in'], [$funnel(fn () => $funnel(fn () => 'in')), $funnel(fn () => 'in')]);

$cache->flush();
expect(null, $cache->get('a'));
