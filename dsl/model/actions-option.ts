/**
 * Types of the option `actions`. A contract is a choreography that leaves out the functions which
 * only one role runs, and each role supplies them through this option. `Actions` is `unknown` for a
 * choreography that is not a contract.
 */
import type { ProtocolFromGeneratedFolder } from "./hints.ts";

/**
 * A phantom property on a contract's scripts. A simulation fixture (a trial) has only the scripts,
 * and reads the type of their `actions` from it.
 * @tier internal
 */
export interface OfContract<Actions> {
  readonly "~actions"?: Actions;
}

/**
 * A phantom property on a generated protocol's scripts, from which a trial reads the types of the
 * messages of the choreography `G`.
 * @tier internal
 */
export interface OfChoreography<G> {
  readonly "~choreography"?: Carrying<G>;
}

/** Holds a type for inference only, so that it does not decide which scripts are assignable. @tier internal */
export interface Carrying<_Type> {
  readonly "~carries"?: true;
}

/**
 * The actions that `Role` passes for the contract `P`, to write them in a file of their own. `P` is the type of the
 * generated protocol.
 * @tier everyday
 */
export type RoleActions<
  P extends ProtocolFromGeneratedFolder,
  Role extends keyof PassedTo<P>,
> = NonNullable<PassedTo<P>[Role]>;

/**
 * The type of the `actions` option of the generated protocol `P`, by role.
 * @tier internal
 */
export type PassedTo<P> = P extends { readonly "~types"?: { readonly actions?: infer Actions } }
  ? Actions
  : unknown;

/**
 * The option `actions` for a caller that runs all roles. It is optional if no role needs any
 * actions.
 * @tier internal
 */
export type Passing<Actions> = unknown extends Actions
  ? unknown
  : object extends Actions
    ? Partial<WithActions<Actions>>
    : WithActions<Actions>;

interface WithActions<Actions> {
  /** By role and by label, the functions that the contract leaves out. */
  readonly actions: Actions;
}

/**
 * The option `actions` for a caller that runs only some roles. It is optional if at least one role
 * needs no actions.
 * @tier internal
 */
export type PassingSome<Actions> = unknown extends Actions
  ? unknown
  : true extends {
        [R in keyof Actions]-?: object extends Pick<Actions, R> ? true : false;
      }[keyof Actions]
    ? Partial<WithActions<Partial<Actions>>>
    : WithActions<Partial<Actions>>;

/** `Actions`, restricted to the roles `Role`. @tier internal */
export type OfRoles<Actions, Role> = unknown extends Actions
  ? unknown
  : Pick<Actions, Role & keyof Actions>;
