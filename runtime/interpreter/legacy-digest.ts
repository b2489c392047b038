/**
 * Runs a script under its legacy digest, the version hash that format 1 computed for the same
 * choreography. A session's id covers its protocol's digest, so a session that version 0.1 opened
 * can be finished only under that one.
 */
import { changedBody } from "../../dsl/projection/script.ts";
import type { Script } from "../../dsl/projection/script.ts";

type ScriptsByRole = Readonly<Record<string, Script>>;

interface WithScripts {
  readonly scripts: ScriptsByRole;
}

/**
 * Finds the protocol version with this legacy digest. Several can share one, and the oldest, listed
 * last, is the best match.
 */
export function versionWithLegacyDigest<Version extends WithScripts>(
  versions: readonly Version[],
  digest: string,
): Version | undefined {
  return versions.findLast(({ scripts }) => Object.values(scripts)[0]?.legacyDigest === digest);
}

/** Returns the protocol version with this legacy digest, as format 1 would have generated it. */
export function legacyVersionOf<Version extends WithScripts>(
  versions: readonly Version[],
  digest: string,
): Version | undefined {
  const version = versionWithLegacyDigest(versions, digest);
  return version && { ...version, digest, scripts: scriptsUnder(version.scripts, digest) };
}

/** The scripts for a session with this digest: unchanged unless it is their legacy digest. */
export function scriptsUnder<Scripts extends ScriptsByRole>(
  scripts: Scripts,
  digest: string,
): Scripts {
  const changed = Object.entries(scripts)
    .map(([role, script]) => [role, scriptUnder(script, digest)] as const)
    .filter(([role, script]) => script !== scripts[role]);
  return changed.length === 0 ? scripts : { ...scripts, ...Object.fromEntries(changed) };
}

/** Like {@link scriptsUnder}, for one script. */
export function scriptUnder<S extends Script>(script: S, digest: string): S {
  return script.legacyDigest === digest ? legacyScript(script) : script;
}

/**
 * Returns a script under its format 1 digest. Called scripts are converted too, because the id of a
 * nested session depends on its digest.
 */
function legacyScript<S extends Script>(script: S): S {
  const steps = changedBody(script.steps, (body) =>
    body.map((node) =>
      node.instruction === "RunSubProtocol" ? { ...node, script: legacyScript(node.script) } : node,
    ),
  );
  return { ...script, digest: script.legacyDigest ?? script.digest, steps };
}
