/** Serving several versions of one protocol. A session runs to its end under the version that opened it. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { Protocol } from "../../../dsl/protocol.ts";
import type { Participants } from "../../../dsl/role.ts";
import { legacyVersionOf, versionWithLegacyDigest } from "../../compat/scripts.ts";
import { requireProtocol } from "./arguments.ts";

/**
 * A protocol that starts sessions as `current`, and also joins and resumes sessions of the earlier versions, which
 * `aura freeze` writes. Serve a version whose types differ with its own handler instead.
 *
 * @param earlier newest first
 * @throws ProtocolError `InvalidInput` for a protocol with another name
 */
export function withVersions<
  Params,
  Who extends Participants,
  Device,
  Result,
  Input = unknown,
  Actions = unknown,
>(
  current: Protocol<Params, Who, Device, Result, Input, Actions>,
  ...earlier: readonly NoInfer<Protocol<Params, Who, Device, Result, unknown, Actions>>[]
): Protocol<Params, Who, Device, Result, Input, Actions> {
  for (const version of [current, ...earlier]) {
    requireProtocol(version);
    if (version.name === current.name) continue;
    throw new ProtocolError({
      code: "InvalidInput",
      what: `'${version.name}' is not a version of '${current.name}'`,
      todo: "Serve protocols with different names separately",
      where: { protocol: current.name },
    });
  }
  return { ...current, earlier: [...(current.earlier ?? []), ...earlier.flatMap(versionsOf)] };
}

/** The version of `protocol` that runs sessions with this digest, if it has one. */
export function versionFor<Params, Who extends Participants, Device, Result, Actions = unknown>(
  protocol: Protocol<Params, Who, Device, Result, unknown, Actions>,
  digest: string,
): Protocol<Params, Who, Device, Result, unknown, Actions> | undefined {
  const versions = versionsOf(protocol);
  return versions.find((each) => each.digest === digest) ?? legacyVersionOf(versions, digest);
}

/** The protocol itself, then its earlier versions. */
export function versionsOf<Params, Who extends Participants, Device, Result, Actions = unknown>(
  protocol: Protocol<Params, Who, Device, Result, unknown, Actions>,
): readonly Protocol<Params, Who, Device, Result, unknown, Actions>[] {
  return [protocol, ...(protocol.earlier ?? [])];
}

type Version = Pick<Protocol<unknown, Participants, unknown, unknown>, "digest" | "scripts">;

/** The versions that one agent accepts invitations for, over all its listeners. */
export class ServedVersions {
  readonly #byDigest = new Map<string, Version>();

  add(versions: readonly Version[]): void {
    for (const version of versions) this.#byDigest.set(version.digest, version);
  }

  /** Whether sessions with this digest belong to a listener other than the one that serves `own`. */
  isServedElsewhere(digest: string, own: readonly Version[]): boolean {
    const serving =
      this.#byDigest.get(digest) ?? versionWithLegacyDigest([...this.#byDigest.values()], digest);
    return serving !== undefined && own.every((each) => each.digest !== serving.digest);
  }
}
