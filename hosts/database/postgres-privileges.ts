/**
 * Protects a store from the roles under which PostgREST and Supabase run web requests. Default
 * privileges often give those roles access to every new table. The store's own user never counts as
 * a web role, whatever its name.
 */
import { escapeIdentifier, escapeLiteral } from "pg";
import type { Fault } from "../../dsl/errors/file-error.ts";
import type { PostgresPool } from "./postgres-pool.ts";
import type { Table } from "./tables.ts";

/** Selects the web roles that exist, and `PUBLIC`, which has the id 0 in access lists. */
const WEB_ROLES = `
  SELECT 0::oid AS id, 'public' AS name
  UNION ALL SELECT to_regrole(name), name FROM unnest('{anon,authenticated}'::text[]) AS name
  WHERE to_regrole(name) IS NOT NULL AND name <> current_user`;

/**
 * Selects each privilege that a web role has on the store's tables or columns, whether granted
 * directly or inherited from another role.
 */
const ACCESS = `
  SELECT web.name AS role, relname AS table, current_user AS user,
    grantee = relowner OR pg_get_userbyid(grantee) IN (current_user, 'pg_read_all_data', 'pg_write_all_data') AS "isNeeded",
    CASE grantee WHEN 0 THEN 'public' ELSE pg_get_userbyid(grantee) END AS grantee
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  CROSS JOIN LATERAL (
    SELECT grantee FROM aclexplode(relacl)
    UNION SELECT grantee FROM pg_attribute, aclexplode(attacl) WHERE attrelid = c.oid
    UNION VALUES (relowner), (to_regrole('pg_read_all_data')), (to_regrole('pg_write_all_data'))
  ) grants
  JOIN (${WEB_ROLES}) web ON CASE WHEN 0 IN (grantee, web.id) THEN grantee = 0 ELSE pg_has_role(web.id, grantee, 'USAGE') END
  WHERE nspname = $1 AND relname = ANY ($2) AND has_schema_privilege(web.name, n.oid, 'USAGE')
  ORDER BY 1, 2, 5`;
/**
 * Selects the roles through which `$1` inherits from `$2`. It is a separate statement, because a
 * database may hide this catalog.
 */
const PARENTS = `
  SELECT pg_get_userbyid(roleid) AS name FROM pg_auth_members
  WHERE pg_get_userbyid(member) = $1 AND pg_has_role(roleid, $2::name, 'USAGE')`;

/**
 * One row of `ACCESS`: the web role `role` can use `table` through the privileges of `grantee`,
 * which may be that role itself. `user` is the store's own user.
 */
interface Access {
  readonly role: string;
  readonly table: string;
  readonly user: string;
  readonly grantee: string;
  /**
   * True if the grantee must keep its privileges, because it is the table's owner, the store's user
   * or a built-in role. The fix is then to revoke the web role's membership in the grantee.
   */
  readonly isNeeded: boolean;
}

/**
 * Returns SQL that revokes the web roles' privileges on a table. Run it in the transaction that
 * creates the table.
 */
export function revokeFromWebRoles({ name }: Table): string {
  const roles = `SELECT string_agg(name, ', ') FROM (${WEB_ROLES.replaceAll(/\s+/g, " ").trim()}) web`;
  const revoke = escapeLiteral(`REVOKE ALL ON ${name} FROM `);
  return `DO ${escapeLiteral(`BEGIN EXECUTE ${revoke} || (${roles}); END`)}`;
}

/**
 * Describes any access that web roles have to existing tables, with SQL to revoke it. The operator
 * must run that, since the access may be intended.
 * @param afterwards advice about the secrets that the web roles may have read
 */
export async function findExposure(
  pool: PostgresPool,
  schema: string,
  tables: readonly Table[],
  afterwards: string,
): Promise<Fault | undefined> {
  const found = await pool.query<Access>(ACCESS, [schema, tables.map(({ name }) => name)]);
  if (found.length === 0) return undefined;
  const grants = found.filter(({ isNeeded, role, grantee }) => !isNeeded || role === grantee);
  const on = joinDistinct(grants, ({ table }) => `${escapeIdentifier(schema)}.${table}`);
  const statements = new Set(
    grants.flatMap(({ user }) => [
      // Grant to the store's own user first, since its only access may be through the grants that
      // are revoked.
      `GRANT SELECT, INSERT, UPDATE, DELETE ON ${on} TO ${quoted(user)}`,
      `REVOKE ALL ON ${on} FROM ${joinDistinct(grants, ({ grantee }) => quoted(grantee))} CASCADE`,
    ]),
  );
  for (const { role, grantee } of found.filter(({ isNeeded }) => isNeeded)) {
    const parents = await pool
      .query<{ name: string }>(PARENTS, [role, grantee])
      .catch(() => [{ name: grantee }]);
    for (const { name } of parents) statements.add(`REVOKE ${quoted(name)} FROM ${quoted(role)}`);
  }
  return {
    what: `${joinDistinct(found, ({ table }) => table)} can be read or changed with the privileges of ${joinDistinct(found, ({ role }) => quoted(role))}, which a web API such as PostgREST gives to its visitors`,
    todo: `As the tables' owner, run \`${[...statements].join("; ")}\`. ${afterwards}`,
  };
}

function joinDistinct(found: readonly Access[], textOf: (access: Access) => string): string {
  return [...new Set(found.map(textOf))].join(", ");
}

function quoted(role: string): string {
  return role === "public" ? "PUBLIC" : escapeIdentifier(role);
}
