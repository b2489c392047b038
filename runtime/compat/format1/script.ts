/** Tells sessions that format 1 devices can join from those that they cannot. */
import type { Script } from "../../../dsl/projection/script.ts";

/**
 * Whether the script runs under a digest that format 1 knows. All participants of a session agree on this without
 * waiting for each other's advertisements.
 */
export function isFormat1(script: Pick<Script, "digest" | "legacyDigest" | "format">): boolean {
  return script.format === undefined || script.digest === script.legacyDigest;
}
