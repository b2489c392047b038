/**
 * `choreography()`, the entry point of the language. It validates the header (roles, session type,
 * parameters) and returns a `Chain` to which the author adds steps.
 */
import type { KeysFault } from "../check/keys.ts";
import type { AmountFunction, AmountFunctionWithKeys, NumberParam } from "../model/amount.ts";
import type { Duration } from "../model/duration.ts";
import type { ADurationSuchAs, WrittenAs } from "../model/hints.ts";
import type {
  AbortEvent,
  AbortPayload,
  ByGroup,
  EventType,
  PayloadSchema,
} from "../model/event.ts";
import type { Head, HeadType, HeadWithKeys, Nil, TypeWitness } from "../model/global-type.ts";
import type { Everyone, Many, One, RoleName, Roles } from "../model/role.ts";
import type { InParams, Secrecy } from "../model/secret.ts";
import type { ParseSession, SessionFault } from "../session/expect-type.ts";
import { buildChain } from "./build.ts";
import type { Chain } from "./chain.ts";
import type { Halted } from "./halted.ts";
import type { OptionsOf } from "./options.ts";

/**
 * The type of a chain without steps: no role knows a value yet, and no lock is held. It is
 * `Halted`, which suppresses further errors, if the session type or the roles are invalid. `R` is
 * the header's `roles`, `S` its session type, and `Given` the names of its written options.
 * `Params` are the params as parsed, `Input` the params before parsing, `Device` the private
 * inputs, `Abort` the abort event, and `Keys`, `Rerun` and `Sealed` the options of those names.
 */
type EmptyChain<
  Name extends string,
  R,
  S extends string,
  Params,
  Device,
  Abort extends AbortEvent,
  Input,
  Given,
  Keys,
  Rerun,
  Sealed,
> = [SessionFault<S>] extends [never]
  ? R extends Roles
    ? Chain<
        WithKeys<
          Head<
            Name,
            // The template literals reduce each union to plain names. Otherwise the unions would
            // refer to `R`, which the compiler would walk at each step and could print as an alias
            // instead of the roles.
            `${{ [K in RoleName<R>]: R[K] extends One ? K : never }[RoleName<R>]}`,
            `${{ [K in RoleName<R>]: R[K] extends Many ? K : never }[RoleName<R>]}`,
            Params,
            Device,
            Abort,
            Input,
            // An unknown option may be a misspelt `within` or `sealed`, so assume those defaults rather
            // than report an error on every step.
            | ([Given] extends [HeaderOption] ? "within" & Given : "within")
            | (Rerun extends true ? "rerun" : never)
            | ([Given] extends [HeaderOption] ? SealingMark<Sealed> : "readable")
          >,
          Keys
        >,
        ParseSession<S>,
        Readonly<Record<RoleName<R> | Everyone, unknown>>,
        never,
        Nil,
        unknown,
        never
      >
    : Halted
  : Halted;

type SealingMark<Sealed> = [Sealed] extends [never]
  ? never
  : [Sealed] extends [true]
    ? "seals"
    : "readable";

/** The header `H` with the option `Keys`, which is `never` if the header lacks it. */
type WithKeys<H extends HeadType, Keys> = [Keys] extends [never]
  ? H
  : HeadWithKeys<H, KeyNames<Keys>>;

/** The names in the option `keys`. It also reads the common wrong forms, so that they cause no further errors. */
type KeyNames<Keys> = Keys extends readonly (infer Name)[]
  ? Name & string
  : Keys extends string
    ? Keys
    : keyof Keys & string;

/**
 * Starts the definition of a choreography. Add its steps with the chain's verbs, and end it with `returns`.
 * docs/reference/language.md#verbs lists them with their options.
 *
 * @param name the protocol's name, unique in the program
 * @param options its roles, session type, parameters, default deadline, private inputs, threshold keys and abort event
 * @returns a chain that takes the steps in the order of the session type
 * @throws ProtocolError `InvalidDeclaration` for an invalid declaration that was not type-checked
 * @tier everyday
 * @example
 * ```ts
 * import { choreography, one } from "aura-choreography/dsl";
 * import * as z from "zod";
 *
 * export const checkout = choreography("checkout", {
 *   roles: { customer: one, shop: one },
 *   session: "Order . Confirm",
 *   within: "10m",
 * })
 *   .send("Order", { by: "customer", to: "shop", schema: z.object({ item: z.string() }) })
 *   .send("Confirm", { by: "shop", to: "customer", schema: z.string() })
 *   .returns("Confirm");
 * ```
 */
export function choreography<
  const Name extends string,
  const R extends Roles | Misdeclared,
  const S extends string,
  Params = object,
  Abort extends AbortEvent = EventType<"Abort", AbortPayload>,
  Device = unknown,
  Input = unknown,
  Given extends string = never,
  const Keys = never,
  Rerun extends boolean = false,
  Sealed extends boolean = never,
>(
  name: IfRerunStated<NoInfer<Given>, Name>,
  options: ChoreographyOptions<R, S, Params, Device, Abort, Input, Keys, Rerun, Sealed> &
    OptionsOf<"choreography", HeaderOption, Given>,
): EmptyChain<Name, R, S, Params, Device, Abort, Input, Given, Keys, Rerun, Sealed> {
  // The builder is untyped at run time. The cast applies the static checks of `Chain`.
  const chain: unknown = buildChain(name, { ...options, roles: options.roles as Roles });
  return chain as EmptyChain<Name, R, S, Params, Device, Abort, Input, Given, Keys, Rerun, Sealed>;
}

/**
 * Declares a type without a schema, for `params`, `device`, a step's `result` or a loop's `last`: `params: type<Release>()`. Nothing is
 * validated at run time, so use it only for values that your own program makes.
 * @tier everyday
 */
export function type<T>(): TypeWitness<T> {
  return Object.freeze({});
}

/**
 * Common wrong forms of `roles`. The constraint admits them so that `RolesFault` can report one
 * specific error.
 */
type Misdeclared = readonly unknown[] | Readonly<Record<string, unknown>>;

/** An error message if `R` is not a valid `roles` option, and otherwise `never`. */
type RolesFault<R> = R extends Roles
  ? NamesFault<R>
  : "write roles as { buyer: one, seller: many }, and import one and many";

/** An error message if there are no roles or a role's name is invalid, and otherwise `never`. */
type NamesFault<R extends Roles> = [keyof R] extends [never]
  ? "the choreography has no roles"
  : NameFault<RoleName<R>>;

type NameFault<Role extends string> = Role extends Everyone
  ? `'${Role}' cannot be a role's name`
  : string extends Role
    ? never
    : Role extends Uncapitalize<Role>
      ? never
      : `the role '${Role}' is not a camelCase name`;

/**
 * The device ids of a session's participants, by role: a list for a family, and otherwise one id.
 */
type ParticipantsOf<R> = {
  readonly [K in keyof R]: R[K] extends Many ? readonly string[] : string;
};

/**
 * The type of `params`: a schema or a `type<T>()`. `_Example` only appears in the compiler's error.
 */
type SchemaSuchAs<_Example, Params, Input> = TypeWitness<Params> | PayloadSchema<Params, Input>;

/** A function that computes the header's `within`. */
type DefaultDeadline<Params, Who, Keys> = [Keys] extends [never]
  ? AmountFunction<Params, Who>
  : AmountFunctionWithKeys<Params, Who, NoInfer<KeyNames<Keys>>>;

/**
 * `Name`, or an error message if the header's options, `Given`, have `device` but not `rerun`.
 * `Name & null` matches no string, and only infers the written name.
 */
type IfRerunStated<Given, Name> =
  | (Name & null)
  | ("rerun" extends Given
      ? Name
      : "device" extends Given
        ? "the header has device, so write rerun: false. If an action or accept keeps state on device, write rerun: true, and mark each side effect once: true"
        : Name);

type HeaderOption =
  | "roles"
  | "session"
  | "params"
  | "within"
  | "device"
  | "keys"
  | "rerun"
  | "sealed"
  | "abort";

interface ChoreographyOptions<
  R,
  S extends string,
  Params,
  Device,
  Abort extends AbortEvent,
  Input,
  Keys,
  Rerun,
  Sealed,
> {
  /** The roles, by name: `{ coordinator: one, participant: many }`. */
  readonly roles: [RolesFault<R>] extends [never] ? R : RolesFault<R>;
  /** The session type, which lists the steps in order: `"Initiate . Commit* . Finalize"`. */
  readonly session: [SessionFault<S>] extends [never] ? S : SessionFault<S>;
  /**
   * The session's public parameters: a schema, with which every device validates them, or `type<T>()`, which is not
   * checked at run time.
   */
  readonly params?: SchemaSuchAs<"z.object({ … })", Params, Input> &
    InParams[Secrecy<NoInfer<Params>>];
  /** The deadline of each step that has no `within`, counted from when the step's author can act. */
  readonly within?:
    | ADurationSuchAs
    | number
    | Duration
    | NoInfer<NumberParam<Params>>
    | DefaultDeadline<NoInfer<Params>, NoInfer<ParticipantsOf<R>>, Keys>;
  /** The type of each device's private inputs, as `type<T>()`. Actions read them as `device`. */
  readonly device?: WrittenAs<"type<T>()", Device>;
  /**
   * The names of the account's threshold keys that the session uses: `["vault"]`. Every function reads them as
   * `keys.vault`, and only a role's own actions can read its `share`.
   */
  readonly keys?: [KeysFault<Keys>] extends [never] ? Keys : KeysFault<Keys>;
  /**
   * With `true`, a role that resumes calls its answered actions and `accept` checks again, so that they rebuild the
   * state that they keep on `device`. Steps marked `once` are exempt. A header with `device` must say `true` or
   * `false`. It is not part of the digest.
   */
  readonly rerun?: Rerun;
  /**
   * The `sealed` of each `send` and `distribute` that has a payload and does not say its own. `false` also lets
   * participants outside a call read its messages, whether this choreography is the caller or the callee, and leaves the digest as it is.
   */
  readonly sealed?: Sealed;
  /**
   * The event that a device writes when it aborts. It must have `"device"` authorization, so that aborting needs no
   * other device. Defaults to a standard event named `Abort`.
   */
  readonly abort?: Abort extends ByGroup
    ? "a device must be able to abort on its own: declare this event with 'device'"
    : Abort;
}
