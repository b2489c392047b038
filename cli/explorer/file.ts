/** Locates the source file of a protocol's choreography. */
import { dirname } from "node:path";
import { findChoreographies, searchChoreographies } from "../../codegen/generate.ts";
import { instanceNames } from "../../codegen/project/instance-search.ts";
import { lookUp, readSource } from "../../codegen/files/text-file.ts";

/**
 * Returns the path of the choreography's file, or `undefined` if there is none.
 * @param place a folder, a choreography file, or a trial file, in which case its folder is searched
 * @returns the first match, if a folder has several
 */
export function choreographyFile(place: string): string | undefined {
  const found = lookUp(place, ".");
  if (found === undefined) return undefined;
  if (found === "folder") return searchChoreographies([place])[0];
  const text = readSource(place);
  // A file defines a choreography directly, or by exporting a call of a fragment (a function that
  // returns one).
  const definesChoreography =
    /\bchoreography\(/.test(text) || instanceNames(place, text).length > 0;
  return definesChoreography
    ? place
    : findChoreographies(dirname(place)).find((path) => dirname(path) === dirname(place));
}
