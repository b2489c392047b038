/** Replaces `openssl.ts` in browser bundles (see package.json). */
export function opensslEd25519(): undefined {}
