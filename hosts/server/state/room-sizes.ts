/**
 * Validates the number of clients that each role takes in a room, which is a session that several
 * clients share.
 */
import * as v from "valibot";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { fieldOf } from "../../../runtime/session/host/passed-actions.ts";
import type { RoleSize } from "./manifest.ts";

/** The most parties in a room, counting the server if it has a role. */
export const MAX_PARTIES = 64;

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(1));
const size = v.union([
  count,
  v.pipe(
    v.object({ min: count, max: count }),
    v.check(({ min, max }) => min <= max),
  ),
]);

/**
 * Returns the minimum and maximum number of clients for each role.
 * @param families the `families` option of `serve`, or its return value if it is a function
 * @throws ProtocolError `InvalidInput` unless it has a valid size for each family among the roles
 */
export function sizesOf(
  { name, roles: kinds }: AnyProtocol,
  roles: readonly string[],
  families: unknown,
): readonly RoleSize[] {
  const invalid = (what: string, todo: string): ProtocolError =>
    new ProtocolError({ code: "InvalidInput", what, todo, where: { protocol: name } });
  const sizes = roles.map((role) => {
    const given = fieldOf(families, role) ?? (kinds[role] === "one" ? 1 : undefined);
    if (kinds[role] === "one" && given !== 1)
      throw invalid(`'${role}' is a single role, not a family`, "Remove it from families");
    if (!v.is(size, given))
      throw invalid(
        `the server's option families has no valid size for '${role}'`,
        `Pass serve families: { ${role}: 3 }, or { ${role}: { min: 2, max: 10 } }`,
      );
    const { min, max } = typeof given === "number" ? { min: given, max: given } : given;
    return { role, min, max };
  });
  const most = MAX_PARTIES - Number(roles.length < Object.keys(kinds).length);
  if (sizes.reduce((sum, { max }) => sum + max, 0) <= most) return sizes;
  throw invalid(`a room has at most ${most} clients`, "Lower the sizes in families");
}
