/** Replaces `node-file-access.ts` in browser bundles (see package.json). */
import type { FileAccess } from "../files.ts";
import { noFileSystem } from "../no-file-system.ts";

export const nodeFileAccess: FileAccess = {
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
