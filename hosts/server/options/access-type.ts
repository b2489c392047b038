/**
 * The compile-time side of the rules on who may connect, and with which input. `Clients` are the
 * roles that clients play, and `Invited` is the type of the option `invitedOnly`.
 */

/** The roles that the server leaves to clients, or `never` if their names are unknown. */
export type ClientRoles<Who, Role> = string extends keyof Who
  ? never
  : Exclude<keyof Who & string, Role>;

/**
 * What a server must be given if its clients begin sessions, as the names of missing options.
 * `Unchecked` is the type of the protocol's `uncheckedParams`.
 */
export type AccessNeeds<Clients, Invited, Unchecked> = true extends Invited
  ? never
  : [Clients] extends [never]
    ? never
    : IfSeveral<Clients, "mayPlay"> | ([Unchecked] extends [true] ? NeedsParamsSchema : never);

type NeedsParamsSchema = "params: z.object({ … }) in the choreography, in place of type<T>()";

type IfSeveral<Names, Then, All = Names> = Names extends unknown
  ? [All] extends [Names]
    ? never
    : Then
  : never;

/**
 * Refuses the option `Name` if it gives `User` a member that is neither a user nor a refusal. It is a
 * lookup, so that it requires nothing if `User` is a type parameter.
 */
export type UserCheck<User, Name extends string> = UserDemands<Name>[[NonUsers<User>] extends [
  never,
]
  ? string
  : "invalid"];

interface UserDemands<Name extends string> {
  readonly [valid: string]: unknown;
  readonly invalid: {
    readonly [
      Option in Name
    ]?: "a user needs an id: use a string, a number or { ...user, id }, and false to refuse a login";
  };
}

type NonUsers<User> = unknown extends User
  ? never
  : User extends Id | boolean | null | void
    ? never
    : User extends Error | Date | readonly unknown[]
      ? User
      : [NonNullable<User[keyof User & IdField]>] extends [never]
        ? User
        : never;

type Id = string | number | bigint | Uint8Array | { toHexString(): string };

/** `toJSON` counts because a database's model may show its id only there. */
type IdField = "id" | "sub" | "_id" | "userId" | "user_id" | "uid" | "toJSON";
