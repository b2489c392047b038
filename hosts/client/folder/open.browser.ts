/** Replaces `open.ts` in browser bundles (see package.json), because a page has no file system. */
import { endedElsewhere } from "../errors.ts";
import { watchingAbsence } from "./absence.ts";
import { inTab } from "./in-tab.ts";
import { chooseStored } from "./choice.ts";
import type { FolderOptions } from "./choice.ts";
import type { Storage } from "./log.ts";
import type { StoredSession } from "./session.ts";

export function folderStorage(): Storage {
  return inTab;
}

export async function openFolder(options: FolderOptions): Promise<StoredSession> {
  const choose = (): Promise<StoredSession> => chooseStored(inTab, options);
  const { opened, ended } = await watchingAbsence(options.folder, choose);
  if (!ended.includes(opened.key)) return opened;
  await opened.close(opened.identity === undefined);
  throw endedElsewhere();
}
