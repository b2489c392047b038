/** Type level: the option `actions`, by which a contract's roles pass their functions. */
import type { ProtocolFromGeneratedFolder } from "./hints.ts";

/** Type level: marks the scripts of a contract, so that a trial, which has only those, knows its actions. */
export interface OfContract<Actions> {
  readonly "~actions"?: Actions;
}

/**
 * The actions that `Role` passes for the contract `P`, to write them in a file of their own. `P` is the type of the
 * generated protocol.
 */
export type RoleActions<
  P extends ProtocolFromGeneratedFolder,
  Role extends keyof PassedTo<P>,
> = NonNullable<PassedTo<P>[Role]>;

export type PassedTo<P> = P extends { readonly "~types"?: { readonly actions?: infer Actions } }
  ? Actions
  : unknown;

/** The option `actions` for all roles that pass any. */
export type Passing<Actions> = unknown extends Actions
  ? unknown
  : object extends Actions
    ? Partial<WithActions<Actions>>
    : WithActions<Actions>;

interface WithActions<Actions> {
  /** By role and by label, the functions that the contract leaves out. */
  readonly actions: Actions;
}

/** The option `actions` for some roles. It is required unless a role needs none. */
export type PassingSome<Actions> = unknown extends Actions
  ? unknown
  : true extends {
        [R in keyof Actions]-?: object extends Pick<Actions, R> ? true : false;
      }[keyof Actions]
    ? Partial<WithActions<Partial<Actions>>>
    : WithActions<Partial<Actions>>;

/** The actions of the roles `Role` alone. */
export type OfRoles<Actions, Role> = unknown extends Actions
  ? unknown
  : Pick<Actions, Role & keyof Actions>;
