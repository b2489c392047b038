/** The file that holds the choreography of a protocol. */
import { dirname } from "node:path";
import { findChoreographies, searchChoreographies } from "../../codegen/generate.ts";
import { instanceNames } from "../../codegen/project/instance-search.ts";
import { lookUp, readSource } from "../../codegen/files/text-file.ts";

/**
 * @param place a folder, a file with a choreography, or one with a trial, which stands for what is beside it
 * @returns nothing where there is none
 */
export function choreographyFile(place: string): string | undefined {
  const found = lookUp(place, ".");
  if (found === undefined) return undefined;
  if (found === "folder") return searchChoreographies([place])[0];
  const text = readSource(place);
  const isOne = /\bchoreography\(/.test(text) || instanceNames(place, text).length > 0;
  return isOne
    ? place
    : findChoreographies(dirname(place)).find((path) => dirname(path) === dirname(place));
}
