// The search field, the tabs and the copy buttons of every page. Without this script, a page shows all tabs below each other.
/* global resultsFor */
'use strict';

function button(properties, text) {
  return Object.assign(document.createElement('button'), { type: 'button', textContent: text }, properties);
}

function load(url) {
  return new Promise((onload, onerror) => {
    document.head.append(Object.assign(document.createElement('script'), { src: url, async: false, onload, onerror }));
  });
}

// search.html shows the results as its text. Any other page shows them below the field, and loads the search when it is first needed.
function setUpSearch() {
  const field = document.getElementById('_query');
  const resultsPage = new URL(field.dataset.results, location.href);
  const inPage = document.getElementById('_results');
  const panel = document.getElementById('_found');
  const place = inPage ?? panel;
  let loaded;
  const ready = () => {
    loaded ??= Promise.all((inPage ? [] : ['lunr.min.js', 'sections.js', 'search.js']).map((name) => load(new URL(name, resultsPage))));
    return loaded;
  };
  async function show() {
    const question = field.value;
    if (inPage) history.replaceState(null, '', `?q=${encodeURIComponent(question)}`);
    else panel.hidden = question.trim() === '';
    if (!place.hasChildNodes()) place.append('Searching…');
    try {
      await ready();
    } catch {
      loaded = undefined;
      place.replaceChildren('The search could not be loaded. Check the connection, and type again.');
      return;
    }
    if (question !== field.value) return;
    place.replaceChildren(resultsFor(question, resultsPage));
    place.scrollTop = 0;
  }

  field.addEventListener('input', show);
  field.addEventListener('focus', show);
  document.addEventListener('click', ({ target }) => {
    if (target !== field && (!panel.contains(target) || target.closest('a'))) panel.hidden = true;
  });
  document.addEventListener('keydown', (event) => {
    if (event.isComposing) return;
    const stops = [field, ...place.hidden ? [] : place.querySelectorAll('li > a')];
    const at = stops.indexOf(event.target);
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (event.key === 'Escape') {
      if (panel.contains(event.target)) field.focus();
      panel.hidden = true;
    } else if (event.key === 'Enter' && at === 0 && !inPage) {
      location.href = `${resultsPage}?q=${encodeURIComponent(field.value)}`;
    } else if (event.key === '/' && at !== 0) {
      event.preventDefault();
      field.focus();
      field.select();
    } else if (step && at >= 0) {
      event.preventDefault();
      stops[at + step]?.focus();
    }
  });
  if (inPage) {
    field.value = new URLSearchParams(location.search).get('q') ?? '';
    field.focus();
    show();
  }
}

// A browser may deny a page its storage, and then the choice lasts for one page.
const preferredTab = {
  get() {
    try {
      return localStorage.getItem('kahuna-manual-tab');
    } catch {
      return null;
    }
  },
  set(title) {
    try {
      localStorage.setItem('kahuna-manual-tab', title);
    } catch {
      // The tab is shown nevertheless.
    }
  },
};

function setUpTabs(group) {
  const panels = [...group.children];
  const headings = panels.map((panel) => panel.firstElementChild);
  const tabs = headings.map((heading) => button({ id: `_tab_${heading.id}` }, heading.firstChild.textContent));
  const list = document.createElement('div');
  function select(chosen) {
    tabs.forEach((tab, at) => {
      tab.setAttribute('aria-selected', at === chosen);
      tab.tabIndex = at === chosen ? 0 : -1;
      panels[at].hidden = at !== chosen;
    });
  }
  function followLink() {
    const linked = headings.findIndex((heading) => `#${heading.id}` === location.hash);
    if (linked < 0) return;
    select(linked);
    list.scrollIntoView();
  }

  list.setAttribute('role', 'tablist');
  tabs.forEach((tab, at) => {
    tab.setAttribute('role', 'tab');
    panels[at].setAttribute('role', 'tabpanel');
    panels[at].setAttribute('aria-labelledby', tab.id);
    tab.addEventListener('click', () => {
      select(at);
      tab.focus();
      preferredTab.set(tab.textContent);
      history.replaceState(null, '', `#${headings[at].id}`);
    });
    tab.addEventListener('keydown', ({ key }) => tabs[at + { ArrowRight: 1, ArrowLeft: -1 }[key]]?.click());
  });
  list.append(...tabs);
  group.prepend(list);
  select(Math.max(tabs.findIndex((tab) => tab.textContent === preferredTab.get()), 0));
  followLink();
  window.addEventListener('hashchange', followLink);
}

// A page that comes from another machine without TLS has no navigator.clipboard.
function copy(text) {
  document.addEventListener('copy', (event) => {
    event.clipboardData.setData('text/plain', text);
    event.preventDefault();
  }, { once: true });
  return document.execCommand('copy');
}

// Of a transcript, the button copies only the commands.
function addCopyButton(block) {
  const text = [...block.querySelectorAll(block.matches('.transcript') ? 'kbd' : 'code')].map((part) => part.textContent).join('');
  if (text === '') return;
  const copier = button({ className: 'copy' }, 'Copy');
  copier.addEventListener('click', () => {
    copier.textContent = copy(text.trimEnd()) ? 'Copied' : 'Failed';
    setTimeout(() => { copier.textContent = 'Copy'; }, 1500);
  });
  block.prepend(copier);
}

document.addEventListener('DOMContentLoaded', () => {
  document.querySelectorAll('.block:is(.code, .transcript)').forEach(addCopyButton);
  document.querySelectorAll('.tabs').forEach(setUpTabs);
  setUpSearch();
});
