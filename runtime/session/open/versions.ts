/** Serving several versions of one protocol. A session runs to its end under the version that opened it. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { OnlyFor, Protocol } from "../../../dsl/application/protocol.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import type {
  ActionsOfAll,
  AnyVersion,
  DeviceOfAll,
  EarlierVersion,
  OfOwn,
} from "../../../dsl/application/versions-type.ts";
import { legacyVersionOf, versionWithLegacyDigest } from "../../interpreter/legacy-digest.ts";
import { requireProtocol } from "./arguments.ts";
import { actionsOfVersion } from "./version-actions.ts";
import { withCurrentDefaults } from "./version-params.ts";

/**
 * Combines versions of a protocol. The result starts sessions as `current`, and also joins and
 * resumes sessions of the earlier versions, which `aura freeze` writes. The current version may add
 * optional or defaulted params, steps and private inputs, and the result takes the actions and
 * inputs of all versions. Serve a version that differs in any other way with its own handler.
 * @param earlier the earlier versions, newest first
 * @throws ProtocolError `InvalidInput` for a protocol with another name
 * @tier everyday
 */
export function withVersions<
  Params,
  Who extends Participants,
  Device,
  Result,
  Input = unknown,
  Actions = unknown,
  Earlier extends readonly AnyVersion[] = readonly Protocol<
    Params,
    Who,
    Device,
    Result,
    unknown,
    Actions
  >[],
  Own extends string = string,
>(
  current: Protocol<Params, Who, Device, Result, Input, Actions> & OnlyFor<Own>,
  ...earlier: {
    readonly [At in keyof Earlier]: EarlierVersion<
      NoInfer<Protocol<Params, Who, Device, Result, Input, Actions>>,
      Earlier[At]
    >;
  }
): Protocol<
  Params,
  Who,
  Device & DeviceOfAll<Earlier, unknown extends Actions ? Device : never>,
  Result,
  Input,
  OfOwn<
    ActionsOfAll<
      Protocol<Params, Who, Device, Result, Input, Actions> | Earlier[number],
      {
        readonly params: Params;
        readonly device: Device & DeviceOfAll<Earlier, unknown extends Actions ? Device : never>;
      }
    >,
    Own
  >
> &
  OnlyFor<Own>;
export function withVersions(current: AnyVersion, ...earlier: readonly AnyVersion[]): AnyVersion {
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
  const all = [current, ...earlier].flatMap((version) => versionsOf(version));
  const scripts = all.map((version) => version.scripts);
  return {
    ...current,
    earlier: all.slice(1),
    versions: {
      actionsFor: (own, actions, params) => actionsOfVersion(own, scripts, actions, params),
      paramsFor: (parsed, sent) => withCurrentDefaults(current.params, parsed, sent),
    },
  };
}

/** Returns the version of `protocol` that runs sessions with this digest, if it has one. */
export function versionFor<Params, Who extends Participants, Device, Result, Actions = unknown>(
  protocol: Protocol<Params, Who, Device, Result, unknown, Actions>,
  digest: string,
): Protocol<Params, Who, Device, Result, unknown, Actions> | undefined {
  const versions = versionsOf(protocol);
  return versions.find((each) => each.digest === digest) ?? legacyVersionOf(versions, digest);
}

/** Returns the protocol itself, then its earlier versions. */
export function versionsOf<Params, Who extends Participants, Device, Result, Actions = unknown>(
  protocol: Protocol<Params, Who, Device, Result, unknown, Actions>,
): readonly Protocol<Params, Who, Device, Result, unknown, Actions>[] {
  return [protocol, ...(protocol.earlier ?? [])];
}

type Version = Pick<
  Protocol<unknown, Participants, unknown, unknown>,
  "name" | "digest" | "scripts"
>;

/** The versions that one agent accepts invitations for, over all its listeners. */
export class ServedVersions {
  readonly #byDigest = new Map<string, Version>();

  add(versions: readonly Version[]): void {
    for (const version of versions) this.#byDigest.set(version.digest, version);
  }

  hasProtocol(name: string): boolean {
    return [...this.#byDigest.values()].some((version) => version.name === name);
  }

  /**
   * Checks whether sessions with this digest belong to a listener other than the one that serves
   * `own`.
   */
  isServedElsewhere(digest: string, own: readonly Version[]): boolean {
    const serving =
      this.#byDigest.get(digest) ?? versionWithLegacyDigest([...this.#byDigest.values()], digest);
    return serving !== undefined && own.every((each) => each.digest !== serving.digest);
  }
}
