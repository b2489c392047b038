/** Commands that only read need no write access, and the others say why they are refused. */
import { expect, onTestFinished } from "vitest";
import { serve } from "../../../hosts/server/index.ts";
import { aura } from "../../codegen/workbench.ts";
import { expense } from "../../contracts/office/generated/expense.protocol.ts";
import { testWith } from "../../tools.ts";
import { relayWith, temporaryFolder } from "../relay/harness.ts";
import { Postgres } from "../relay/postgres.ts";
import { expenseActions, taxi } from "../server/workflows/office.ts";
import { asGuest } from "./stores.ts";

const READER = "CREATE ROLE guest LOGIN; GRANT SELECT ON ALL TABLES IN SCHEMA public TO guest";
/** A start would create the index, and recount the account's use. */
const DAMAGE = "DROP INDEX aura_digests; UPDATE aura_accounts SET used = 5 WHERE name = 'ada'";
const WRITES = [
  ["issue", "bob"],
  ["quota", "ada", "1MB"],
  ["revoke", "ada", "--purge"],
];

testWith("PostgreSQL").each([
  ["at a replica", (server: Postgres) => server.demote(), /in recovery.*primary/],
  ["with only SELECT", () => undefined, /permission denied.*Grant/],
  [
    "with read-only transactions",
    (server: Postgres) => server.query("ALTER ROLE guest SET default_transaction_read_only = on"),
    /read-only transaction.*default_transaction_read_only/,
  ],
])("%s", async (_, restrict, cause) => {
  const server = await Postgres.create("--fsync=off");
  onTestFinished(() => server.remove());
  const [url, cwd] = [server.urlOf("postgres"), temporaryFolder()];
  const relay = await relayWith({ database: url });
  await relay.credentials.issue("ada");
  const role = Object.keys(expense.roles);
  const service = serve(expense, { role, actions: expenseActions(), store: url } as never);
  await service.start(taxi);
  await Promise.all([relay.close(), service.close()]);
  await server.query(READER);
  await restrict(server);

  const command = (...words: string[]) =>
    aura(cwd, ["relay", ...words, "--database", asGuest(url)]);
  const listed = { code: 0, out: expect.arrayContaining([expect.stringMatching(/^ada +active/)]) };
  expect(await command("list")).toEqual({ ...listed, errors: [] });
  for (const flags of [[], ["--keys"], ["taxi", "--json"]])
    expect(await aura(cwd, ["sessions", asGuest(url), ...flags])).toMatchObject({
      code: 0,
      errors: [],
    });
  for (const words of WRITES)
    expect(await command(...words)).toMatchObject({
      out: [],
      errors: [expect.stringMatching(cause)],
    });
});

testWith("PostgreSQL")("list reports lost rows, and repairs nothing", async () => {
  const server = await Postgres.create("--fsync=off");
  onTestFinished(() => server.remove());
  const command = (...words: string[]) =>
    aura(temporaryFolder(), ["relay", ...words, "--database", server.urlOf("postgres")]);
  await command("issue", "ada");
  await server.query(DAMAGE);
  await server.demote();
  expect(await command("list")).toMatchObject({
    code: 0,
    out: [expect.any(String), expect.stringMatching(/^ada/)],
    errors: [expect.stringContaining("aura_messages was dropped or emptied")],
  });
});
