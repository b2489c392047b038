/** Roles: a `one` role is played by a single device, a `many` role by every device of a family. */

export interface One {
  readonly kind: "one";
}

export interface Many {
  readonly kind: "many";
}

/** Declares a role that one device plays. */
export const one: One = Object.freeze({ kind: "one" });

/** Declares a role family: any number of devices play the role, each on its own. */
export const many: Many = Object.freeze({ kind: "many" });

/** All devices of all roles: as `at` of `local` or `wait`, or as `by` of `choice`. */
export const everyone = "everyone";

export type Everyone = typeof everyone;

/** The roles of a choreography, by name. */
export type Roles = Readonly<Record<string, One | Many>>;

/** Names of all roles in `R`. */
export type RoleName<R extends Roles> = keyof R & string;

/**
 * The devices that play each role in a session: one device id for a `one` role, and a list of ids
 * for a family.
 */
export type Participants<Ones extends string = string, Families extends string = string> = {
  readonly [K in Ones | Families]:
    | (K extends Ones ? string : never)
    | (K extends Families ? readonly string[] : never);
};
