/**
 * How a choreography is opened: its head says the roles, the session type and the parameters, and the
 * session type decides which step its chain may take next; see `Chain`.
 */
import type { AbortEvent, ByGroup, PayloadSchema } from "../event.ts";
import type { Head, Nil, TypeWitness } from "../global-type.ts";
import type { Everyone, Many, One, RoleName, Roles } from "../role.ts";
import type { ParseSession, SessionFault } from "../session/expect-type.ts";
import { buildChain } from "./build.ts";
import type { Chain } from "./chain.ts";
import type { Halted } from "./halted.ts";

/** The chain of a choreography that has no steps yet; a session with a fault expects nothing. */
type OpenChain<
  Name extends string,
  R extends Roles,
  S extends string,
  Params,
  Device,
  Abort extends AbortEvent,
  Input,
> = [SessionFault<S>] extends [never]
  ? Chain<
      Head<
        Name,
        // Template literals make unions of names alone. As they come from `R`, they refer to it: the
        // compiler would walk it at each step, and could print an alias instead of the roles.
        `${{ [K in RoleName<R>]: R[K] extends One ? K : never }[RoleName<R>]}`,
        `${{ [K in RoleName<R>]: R[K] extends Many ? K : never }[RoleName<R>]}`,
        Params,
        Device,
        Abort,
        Input
      >,
      ParseSession<S>,
      Readonly<Record<RoleName<R> | Everyone, unknown>>,
      never,
      Nil,
      unknown,
      never
    >
  : Halted;

/**
 * Opens a choreography.
 *
 * @param name the protocol's name, unique in the program
 * @param options its roles, session type, parameters, and abort event
 * @returns a chain that takes the steps in the order of the session type
 * @throws ProtocolError `InvalidDeclaration` where the compiler was not asked
 */
export function choreography<
  const Name extends string,
  const R extends Roles,
  const S extends string,
  Params,
  Abort extends AbortEvent,
  Device = unknown,
  Input = unknown,
>(
  name: Name,
  options: ChoreographyOptions<R, S, Params, Device, Abort, Input>,
): OpenChain<Name, R, S, Params, Device, Abort, Input> {
  const { roles, session, abort } = options;
  // The boundary between the language's types and its data: `Chain` says what each call may be.
  const chain: unknown = buildChain(name, roles as Roles, session, abort);
  return chain as OpenChain<Name, R, S, Params, Device, Abort, Input>;
}

/** Says what type a choreography's parameters have: `params: type<Release>()`. */
export function type<T>(): TypeWitness<T> {
  return Object.freeze({});
}

/** What is wrong with the roles' names, as a sentence; `never` where nothing is. */
type RolesFault<R extends Roles> = [keyof R] extends [never]
  ? "the choreography has no roles"
  : {
      [K in RoleName<R>]: K extends Everyone
        ? `'${K}' cannot be a role's name`
        : string extends K
          ? never
          : K extends Uncapitalize<K>
            ? never
            : `the role '${K}' is not a camelCase name`;
    }[RoleName<R>];

interface ChoreographyOptions<
  R extends Roles,
  S extends string,
  Params,
  Device,
  Abort extends AbortEvent,
  Input,
> {
  /** The roles, by name: `{ coordinator: one, participant: many }`. */
  readonly roles: [RolesFault<R>] extends [never] ? R : RolesFault<R>;
  /** The session type: `"Initiate . Commit* . Finalize"`. */
  readonly session: [SessionFault<S>] extends [never] ? S : SessionFault<S>;
  /**
   * The session's public parameters: a schema, by which each device checks what another one starts a session with; or
   * their type alone, which the compiler forgets.
   */
  readonly params: TypeWitness<Params> | PayloadSchema<Params, Input>;
  /** Type of what each device brings and keeps to itself. */
  readonly device?: TypeWitness<Device>;
  /** The event that a device writes when it gives the session up, for which it must not need the others. */
  readonly abort: Abort extends ByGroup
    ? "a device gives up by itself: declare this event with 'device'"
    : Abort;
}
