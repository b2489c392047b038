/** Replaces `index.ts` in browser bundles (see package.json). */
import { noFileSystem } from "../node-host.ts";
import type * as node from "./index.ts";

export const opensslEd25519: typeof node.opensslEd25519 = () => undefined;
export const opensslHashes: typeof node.opensslHashes = () => undefined;
export const requireModule: typeof node.requireModule = noFileSystem;
export const lockFolder: typeof node.lockFolder = noFileSystem;
export const nodeFileAccess: typeof node.nodeFileAccess = {
  makeFolder: noFileSystem,
  list: noFileSystem,
  read: noFileSystem,
  readRange: noFileSystem,
  create: noFileSystem,
  append: noFileSystem,
  sync: noFileSystem,
  syncFolder: noFileSystem,
  rename: noFileSystem,
  link: noFileSystem,
  remove: noFileSystem,
};
