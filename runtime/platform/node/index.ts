/** The runtime's code that only Node can run. Browser bundles get `index.browser.ts` instead (see package.json). */
export { nodeFileAccess } from "./file-access.ts";
export { lockFolder } from "./folder-lock.ts";
export { opensslEd25519 } from "./openssl.ts";
export { opensslHashes } from "./openssl-hashes.ts";
export { requireModule } from "./require.ts";
