/** Locates the source file of a protocol's choreography. */
import { basename, dirname } from "node:path";
import { findChoreographies, searchChoreographies } from "../../codegen/generate.ts";
import { generatedIn } from "../../codegen/project/generated-files.ts";
import { lookUp } from "../../codegen/files/text-file.ts";
import { declaresChoreography, importedSources, trialFileIn } from "../loading/find-trial.ts";

/**
 * Returns the path of the choreography's file, or `undefined` if there is none.
 * @param place a folder, a choreography file, or a trial file, in which case its folder is searched.
 * If that has no choreography, the trial's imports are searched
 * @param name the protocol to prefer if a folder has several. Otherwise the first match is returned
 */
export function choreographyFile(place: string, name?: string): string | undefined {
  const found = lookUp(place, ".");
  if (found === undefined) return undefined;
  if (found !== "folder" && declaresChoreography(place)) return place;
  const nearby =
    found === "folder"
      ? searchChoreographies([place])
      : findChoreographies(dirname(place)).filter((path) => dirname(path) === dirname(place));
  const module = found === "folder" ? trialFileIn(place) : place;
  const files = nearby.length > 0 || module === undefined ? nearby : importedSources([module]);
  const isOfName = (file: string): boolean =>
    generatedIn(dirname(file)).some(
      ({ path, source }) => source === file && basename(path).startsWith(`${name}.`),
    );
  return (name === undefined ? undefined : files.find(isOfName)) ?? files[0];
}
