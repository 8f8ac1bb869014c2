/**
 * Ranks the sections of the manual for a question. MiniSearch finds each term, and this file adds up the scores, so
 * that a section with most words of the question beats one that repeats a single word.
 */
import MiniSearch from 'minisearch';
import { synonymsOf } from './synonyms.js';
import { pairsOf, termOf, tokenize, wordsOf } from './terms.js';

/** `titles` are the headings above a section's own. `options.js` makes the fields that VitePress does not have. */
const fieldWeights = { title: 2, titles: 0.7, summary: 2.5, links: 0.7, firstParagraph: 0.5, text: 1 };
const synonymWeight = 0.85;
const pairWeight = 0.3;
const pageWeight = 0.3;
/** The search runs while the reader types, so a pasted text must not freeze the page. */
const maxWords = 24;

export const indexOptions = {
  fields: Object.keys(fieldWeights),
  storeFields: ['title', 'titles'],
  tokenize,
  processTerm: (term) => term,
  searchOptions: { tokenize: (term) => [term], boost: fieldWeights, bm25: { k: 1.2, b: 0.4, d: 0 } },
};

/** Takes the place of MiniSearch in the search box of VitePress, which calls only `loadJSON` and `search`. */
export default class Engine {
  #index;
  #sectionsByPage;

  static loadJSON(json) {
    return new Engine(MiniSearch.loadJSON(json, indexOptions));
  }

  constructor(index) {
    this.#index = index;
    this.#sectionsByPage = Map.groupBy(index.search(MiniSearch.wildcard), pageOf);
  }

  /** Returns the sections that have any word of the question, best first. */
  search(question) {
    const sections = new Map();
    const pageScores = new Map();
    for (const { terms, weight } of this.#partsOf(question)) {
      const { hits, rarity } = this.#find(terms);
      for (const hit of hits) {
        const { score = 0, match } = sections.get(hit.id) ?? {};
        sections.set(hit.id, { ...hit, match: { ...match, ...hit.match }, score: score + weight * rarity * hit.score });
      }
      // A section does not repeat what its whole page is about, so the page counts too.
      for (const [page, found] of Map.groupBy(hits, pageOf)) {
        const share = found.reduce((sum, { score }) => sum + score, 0) / (this.#sectionsByPage.get(page).length + 1);
        pageScores.set(page, (pageScores.get(page) ?? 0) + weight * rarity * Math.sqrt(share));
      }
    }
    return Array.from(sections.values(), (section) => ({
      ...section,
      score: (section.score + pageWeight * pageScores.get(pageOf(section))) * importanceOf(section),
    })).sort((a, b) => b.score - a.score);
  }

  /** Each word and each pair of neighbours is a part. Its first term is what was typed, and the others can stand in. */
  #partsOf(question) {
    const typed = [...new Set(wordsOf(question).slice(0, maxWords).map(termOf))];
    const words = typed.map((term, index) => [term, ...this.#alternativesTo(term, index === typed.length - 1)]);
    const pairs = words
      .slice(1)
      .map((terms, index) => words[index].flatMap((first) => terms.flatMap((second) => pairsOf([first, second]))));
    return [...words.map((terms) => ({ terms, weight: 1 })), ...pairs.map((terms) => ({ terms, weight: pairWeight }))];
  }

  /** An unknown word may be unfinished or misspelt. A short one is not corrected, because it resembles too many. */
  #alternativesTo(term, isLast) {
    const synonyms = synonymsOf(term);
    if (synonyms.length > 0 || this.#index.search(term).length > 0) return synonyms;
    const [best] = this.#index.search(term, { prefix: isLast, fuzzy: term.length > 5 ? 1 : false });
    if (best !== undefined) return best.terms;
    return isLast ? this.#stemIn(term) : [];
  }

  /** An unfinished word can be longer than its stem: "authenticat" begins with "authent". */
  #stemIn(term) {
    const beginnings = [1, 2, 3, 4, 5].map((cut) => term.slice(0, -cut)).filter(({ length }) => length > 4);
    return beginnings.filter((beginning) => this.#index.search(beginning).length > 0).slice(0, 1);
  }

  /** Scores each section from 0 to 1 by the best of the terms. "Channel" is not rare if "topic" is everywhere. */
  #find(terms) {
    const best = new Map();
    let count = 0;
    for (const [position, term] of terms.entries()) {
      const hits = this.#index.search(term);
      count += position === 0 ? hits.length : hits.length / 2;
      for (const hit of hits) {
        const frequency = hit.score / this.#rarity(hits.length);
        const score = (position === 0 ? 1 : synonymWeight) * (frequency / (frequency + 2));
        if (score > (best.get(hit.id)?.score ?? 0)) best.set(hit.id, { ...hit, score });
      }
    }
    return { hits: [...best.values()], rarity: this.#rarity(Math.min(count, best.size)) };
  }

  /** The inverse document frequency of BM25, for a term that `count` sections have. */
  #rarity(count) {
    return Math.log(1 + (this.#index.documentCount - count + 0.5) / (count + 0.5));
  }
}

function pageOf({ id }) {
  return id.split('#')[0];
}

/** Guides come first, then the references, and last what is about one release or for contributors. */
function importanceOf({ id, title, titles }) {
  const namesRelease = [...titles, title].some((heading) => /\d\.\d+\.\d/.test(heading));
  if (namesRelease || !id.startsWith('/docs/')) return 0.55;
  if (/\/reference\/(commands|configuration|errors|library|metrics)\.|\/examples[/.]/.test(id)) return 0.75;
  if (/\/reference\/(?!guarantees|limits|performance)/.test(id)) return 0.85;
  // An introduction mentions what the sections below it explain.
  return titles.length === 0 ? 0.9 : 1;
}
