/**
 * Writes a command's output file, refusing to overwrite unrelated content unless `--force` is
 * given.
 */
import { statSync, writeFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { makeFolder, onDisk, readSource } from "../../codegen/files/text-file.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";

export const forceFlag = ["--force", "overwrite the output file whatever it contains"] as const;

interface OutputOptions {
  readonly cwd: string;
  readonly force: boolean | undefined;
  /**
   * Matches the content of this command's earlier output, which may be overwritten without
   * `--force`.
   */
  readonly replaces?: RegExp;
}

/**
 * Writes `text` to `file`, creating its folder if necessary.
 * @throws ProtocolError `InvalidInput` if the file has other content, or cannot be written
 */
export function writeOutput(
  file: string,
  text: string,
  { cwd, force, replaces }: OutputOptions,
): void {
  if (/[\\/]$/.test(file))
    throw new ProtocolError({
      code: "InvalidInput",
      what: `${file} names a folder`,
      todo: "Add the name of a file",
    });
  const path = resolve(cwd, file);
  onDisk(file || ".", () => {
    const isFile = statSync(path, { throwIfNoEntry: false })?.isFile() === true;
    const before = isFile && force !== true ? readSource(path) : "";
    if (before !== "" && before !== text && replaces?.test(before) !== true) {
      throw new ProtocolError({
        code: "InvalidInput",
        what: `${file} already exists with other content`,
        todo: "Choose another file, or pass --force to overwrite it",
      });
    }
    makeFolder(dirname(path));
    writeFileSync(path, text);
  });
}
