// The search and its results. lunr indexes the sections of sections.js in the browser, so the search needs no server.
// It is no module, because a page that is opened as a file may not load modules.
/* global lunr, manualSections */
/* exported resultsFor */
'use strict';

const pagesMax = 20;
const sectionsPerPageMax = 3;
const excerptLength = 220;
// The rest of a pasted text is ignored.
const questionLengthMax = 300;
// The work of lunr's fuzzy matching grows with the square of a word's length.
const fuzzyLengthMax = 20;

// Abbreviations and colloquial words. The words of the trade belong in the manual's headings and text instead.
const synonyms = { dead: 'down', die: 'down lost', died: 'down lost', hammer: 'causes load', k8s: 'kubernetes', server: 'node', ssl: 'tls' };

// Words are also split at underscores and hyphens, so `max-age` finds `--history-max-age`.
lunr.tokenizer.separator = /[^\p{L}\p{N}]+/u;

const wordsOf = (text) => ` ${text.toLowerCase().split(lunr.tokenizer.separator).join(' ').trim()} `;

// The stems of the words that carry meaning.
function stemsOf(text) {
  const words = lunr.tokenizer(text).filter((word) => lunr.stopWordFilter(word));
  return [...new Set(words.map((word) => lunr.stemmer(word).toString()))];
}

const index = lunr(function describe() {
  this.pipeline.remove(lunr.trimmer);
  this.field('heading', { boost: 3 });
  this.field('citations', { boost: 2 });
  this.field('title');
  this.field('text');
  manualSections.forEach((section, id) => {
    // Most readers use or operate Kahuna, and do not work on it.
    this.add({ ...section, id }, { boost: section.page.startsWith('internals/') ? 0.5 : 1 });
  });
});

// Returns a list of the best sections for each page that matches, with the best page first.
function search(typed) {
  const question = typed.slice(0, questionLengthMax);
  const asked = stemsOf(question);
  if (asked.length === 0) return [];
  const added = Object.entries(synonyms).filter(([word]) => asked.includes(stemsOf(word)[0])).flatMap(([, own]) => stemsOf(own));
  const stems = [...asked, ...added];
  const matches = index.query((query) => {
    for (const stem of stems) {
      // A word that the manual lacks may be incomplete or misspelt.
      const isKnown = stem in index.invertedIndex;
      query.term(stem, { usePipeline: false });
      if (!isKnown) query.term(stem, { usePipeline: false, wildcard: lunr.Query.wildcard.TRAILING });
      if (!isKnown && stem.length > 4 && stem.length <= fuzzyLengthMax) query.term(stem, { usePipeline: false, editDistance: 1 });
    }
  });
  // A section with all the words comes before one that only repeats some of them. One that has the very phrase, such as the
  // text of an error message, comes before both.
  const phrase = wordsOf(question).replace(/^ (a|an|the) /, ' ');
  const ranked = matches.map(({ ref, score, matchData }) => {
    const found = Object.keys(matchData.metadata);
    const section = manualSections[ref];
    const share = Math.min(found.length / asked.length, 1);
    const hasPhrase = share === 1 && phrase.trim().includes(' ') &&
      [section.heading, section.citations, section.text].some((text) => wordsOf(text).includes(phrase));
    return { ...section, stems: found, score: score * share ** 2 * (hasPhrase ? 4 : 1) };
  }).sort((a, b) => b.score - a.score);
  const pages = new Map();
  for (const section of ranked) pages.set(section.page, [...pages.get(section.page) ?? [], section]);
  return [...pages.values()].slice(0, pagesMax).map((sections) => sections.slice(0, sectionsPerPageMax));
}

function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

// The passage that has most of the words, with these words marked.
function excerptOf({ text, stems }) {
  const hits = [...text.matchAll(/[\p{L}\p{N}]+/gu)]
    .map((word) => ({ start: word.index, end: word.index + word[0].length, stem: stemsOf(word[0])[0] }))
    .filter((word) => stems.includes(word.stem));
  const lead = excerptLength / 4;
  const varietyFrom = ({ start }) => new Set(hits.filter((hit) => hit.start >= start && hit.end < start + excerptLength - lead)
    .map((hit) => hit.stem)).size;
  const best = hits.reduce((most, hit) => (varietyFrom(hit) > varietyFrom(most) ? hit : most), hits[0]);
  let at = best?.start > lead ? text.lastIndexOf(' ', best.start - lead) + 1 : 0;
  const end = `${text} `.indexOf(' ', Math.min(at + excerptLength, text.length));
  const excerpt = element('p', {}, at > 0 ? '… ' : '');
  for (const hit of hits.filter((word) => word.start >= at && word.end <= end)) {
    excerpt.append(text.slice(at, hit.start), element('mark', {}, text.slice(hit.start, hit.end)));
    at = hit.end;
  }
  excerpt.append(text.slice(at, end), end < text.length ? ' …' : '');
  return excerpt;
}

function resultOf([best, ...others], top) {
  const link = (section, text) => element('a', { href: new URL(`${section.page}#${section.anchor}`, top) }, text);
  const item = element('li', {}, link(best, best.heading === best.title ? best.title : `${best.title} › ${best.heading}`), excerptOf(best));
  const more = others.flatMap((section) => [' · ', link(section, section.heading)]).slice(1);
  if (more.length > 0) item.append(element('p', { className: 'faint' }, 'Also on this page: ', ...more));
  return item;
}

// Returns the element that shows the results. Its links are relative to the URL `top`.
function resultsFor(question, top) {
  const pages = search(question);
  if (pages.length > 0) return element('ol', { className: 'results' }, ...pages.map((sections) => resultOf(sections, top)));
  const advice = stemsOf(question.slice(0, questionLengthMax)).length > 0 ? 'No page matches. Try other words.' : 'Type what you are looking for.';
  return element('p', { role: 'status' }, advice);
}
