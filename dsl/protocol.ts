/**
 * A choreography as an application has it: one value to start sessions by, and to be invited by.
 * `aura generate` writes it beside the scripts of the roles.
 */
import type { Collected } from "./action.ts";
import type { AnyEvent, PayloadOf, PayloadSchema } from "./event.ts";
import type { ChoreographyType } from "./global-type.ts";
import type { Script, ScriptIn } from "./projection/script.ts";
import type { Participants } from "./role.ts";

export interface Protocol<Params, Who extends Participants, Device, Result, Input = unknown> {
  readonly name: string;
  /** Digest of the choreography, hex: devices with different ones do not share a session. */
  readonly digest: string;
  readonly roles: Readonly<Record<string, "one" | "many">>;
  readonly scripts: Readonly<Record<string, Script>>;
  /** By it each device checks the parameters of a session; absent where the choreography has their type alone. */
  readonly params?: PayloadSchema<Params>;
  /** Earlier versions whose sessions this one also serves; set by `withVersions`. */
  readonly earlier?: readonly Protocol<Params, Who, Device, Result>[];
  /** Type level: what a session is about, who takes part, what a device brings, and what comes of it. */
  readonly "~types"?: {
    readonly params: Params;
    readonly participants: Who;
    readonly device: Device;
    readonly result: Result;
    readonly input?: Input;
  };
}

/** The params that a session is started with: their schema's input type, if the protocol names one. */
export type GivenParams<Params, Input> = unknown extends Input ? Params : Input;

/**
 * The type of the protocol that `aura generate` writes for choreography `G`. Pass a protocol to `start`, `handle`,
 * `serve` or `connect`.
 */
export type ProtocolOf<G> =
  G extends ChoreographyType<infer H, unknown, unknown, infer Declared, infer Result>
    ? Protocol<
        H["params"],
        WhoPlays<H["common"]>,
        Brought<H["own"]>,
        ValueUnder<Declared, Result>,
        H["input"]
      > & { readonly scripts: { readonly [Role in H["roles"]]: ScriptIn<H["name"], Role> } }
    : never;

type WhoPlays<Context> = Context extends { readonly participants: infer Who extends Participants }
  ? Who
  : never;

/** What a device brings to a session, by what its actions are given. */
export type Brought<Context> = Context extends { readonly device: infer Device } ? Device : never;

/** What is known under the label `L` at the end: `undefined` of a choreography that returns nothing. */
type ValueUnder<Declared, L> = L extends keyof Declared
  ? Declared[L] extends infer E extends AnyEvent
    ? "~gathered" extends keyof E
      ? Collected<PayloadOf<E>>
      : PayloadOf<E>
    : Declared[L]
  : undefined;
