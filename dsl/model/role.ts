/** Roles: a `one` role is played by a single device, a `many` role by every device of a family. */

/** @tier internal */
export interface One {
  readonly kind: "one";
}

/** @tier internal */
export interface Many {
  readonly kind: "many";
}

/** Declares a role that one device plays. @tier everyday */
export const one: One = Object.freeze({ kind: "one" });

/** Declares a role family: any number of devices play the role, each on its own. @tier everyday */
export const many: Many = Object.freeze({ kind: "many" });

/** All devices of all roles: as `at` of `local` or `wait`, or as `by` of `choice`. @tier everyday */
export const everyone = "everyone";

/** @tier internal */
export type Everyone = typeof everyone;

/** The roles of a choreography, by name. @tier internal */
export type Roles = Readonly<Record<string, One | Many>>;

/** Names of all roles in `R`. @tier internal */
export type RoleName<R extends Roles> = keyof R & string;

/**
 * The devices that play each role in a session: one device id for a `one` role, and a list of ids
 * for a family.
 * @tier advanced
 */
export type Participants<Ones extends string = string, Families extends string = string> = {
  readonly [K in Ones | Families]:
    | (K extends Ones ? string : never)
    | (K extends Families ? readonly string[] : never);
};
