/** Replaces `saved.ts` in browser bundles (see package.json): a page cannot load Automerge synchronously. */

export function eventsInChunk(): undefined {
  return undefined;
}

export function savedDocument(): undefined {
  return undefined;
}
