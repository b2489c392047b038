/** Divides a protocol's roles between a client and a server. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { AnyProtocol } from "../../runtime/session/parties/requirements.ts";

/** The server's party id in a session with clients. */
export const SERVER = "server";

/** The role or roles that one side, client or server, plays. The other side plays the rest. */
export type RolesOf<Who> = (keyof Who & string) | readonly (keyof Who & string)[];

/**
 * A part of an options type that lets TypeScript infer `Role` from the `role` option, in order to
 * type that side's `actions`. `Own` is the set of roles that the protocol was generated for, or
 * `string` if it is not limited, in which case this type adds nothing. It is then `{}`, because
 * `unknown` would let `role` widen to `string` in a call whose result has a declared type.
 */
export type Playing<Role, Own> = string extends Own
  ? {}
  : { readonly role: Role | readonly Role[] };

/**
 * Returns the protocol's roles other than `role`, which the other side plays.
 * @param isRoom true in a room, where the other side may have no role
 * @throws ProtocolError `InvalidInput` for an unknown role, or if either side would have none
 */
export function otherRoles(
  { name, roles }: AnyProtocol,
  role: string | readonly string[],
  isRoom = false,
): readonly string[] {
  const own = [role].flat();
  const all = Object.keys(roles);
  const unknown = own.filter((each) => !all.includes(each));
  const rest = all.filter((each) => !own.includes(each));
  if (unknown.length === 0 && own.length > 0 && (isRoom || rest.length > 0)) return rest;
  throw new ProtocolError({
    code: "InvalidInput",
    what:
      unknown.length > 0
        ? `the protocol has no role '${unknown[0]}'`
        : isRoom
          ? "a client needs a role"
          : "the client and the server each need a role",
    todo: `${isRoom ? "Choose from these roles" : "Divide these roles between them"}: ${all.join(", ")}`,
    where: { protocol: name },
  });
}
