/** The version of a folder's layout: a number in its file `format`, or 1 if there is no such file. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { newerFormat } from "../../format.ts";
import type { FileAccess } from "../../platform/files.ts";

export const FORMAT_FILE = "format";

/** @throws ProtocolError `Outdated` for a layout above 1, `Storage` if the file holds no version */
export function refuseNewerFolder(files: FileAccess, folder: string): void {
  if (!files.list(folder).includes(FORMAT_FILE)) return;
  const path = `${folder}/${FORMAT_FILE}`;
  const text = new TextDecoder().decode(files.read(path)).trim();
  if (text === "1") return;
  if (/^[1-9]\d{0,8}$/.test(text)) throw newerFormat(folder, Number(text));
  throw new ProtocolError({
    code: "Storage",
    what: `${path} does not hold a format version`,
    todo: "Restore it from a backup, or move it away if it is a file of your own",
  });
}
