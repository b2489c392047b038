/** The commands on contracts. What needs the built package, or two processes: test/package/contracts.long.test.ts. */
import { once } from "node:events";
import { join } from "node:path";
import { afterAll, describe, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { startRelayFor } from "../../hosts/relay/server.ts";
import { aura as run, workbench } from "../codegen/workbench.ts";
import { root } from "../tidy/source.ts";

const aura = (...args: readonly string[]) => run(root, args);
const shop = "test/contracts/shop";
const actions = ["--actions", `${shop}/actions.ts`];
const params = ["--params", '{"item":"tea"}'];
const calm = ["--runs", "1", "--faults", "none", "--devices", "3"];

const bench = workbench();
afterAll(() => bench.close());

const quoted = (path: string) => JSON.stringify(join(root, path));

/** A module that has the shop's actions in scope. */
function moduleWith(name: string, text: string): string {
  bench.write(
    name,
    `import { bank, customer, shop } from ${quoted(`${shop}/actions.ts`)};\n${text}`,
  );
  return join(bench.folder, name);
}

const trial = moduleWith(
  "trial.ts",
  `import { trialOf } from ${quoted("runtime/simulator/index.ts")};
  import { sale } from ${quoted(`${shop}/generated/sale.protocol.ts`)};
  const begin = () => ({ params: { item: "tea" } });
  export const trial = trialOf({ scripts: sale.scripts, actions: { bank, customer, shop }, begin });`,
);

describe("without actions", () => {
  it.each(["shop", "council"])("check, verify and draw take the %s", async (name) => {
    const file = `test/contracts/${name}/choreography.ts`;
    const done = { code: 0, errors: [] };
    expect(await aura("check", file)).toMatchObject(done);
    expect(await aura("verify", file, "--devices", "2", "--faults", "0")).toMatchObject(done);
    expect(await aura("draw", file, "-o", join(bench.folder, name))).toMatchObject(done);
  });

  it.each([["simulate"], ["attack"], ["run", "--role", "shop", "--protocol", "sale"]])(
    "%s says how to pass them",
    async (...command) => {
      const { code, errors } = await aura(...command, shop);
      expect(code).toBe(2);
      expect(errors.join()).toMatch(/sale is a contract, .* for .*shop\. Pass --actions FILE/);
    },
  );
});

describe("run", () => {
  it("refuses params without a schema", async () => {
    const { code, errors } = await aura(
      "run",
      "test/fixtures/protocols/retries",
      "--role",
      "client",
    );
    expect([code, errors.join()]).toEqual([2, expect.stringContaining("params: z.object(")]);
  });

  it("keeps web pages out of the relay at which terminals meet", async () => {
    const relay = await startRelayFor("programs", { port: 0, folder: join(bench.folder, "relay") });
    onTestFinished(() => relay.close());
    const opens = (options: object): Promise<boolean> => {
      const socket = new WebSocket(relay.url, options);
      return once(socket, "open").then(
        () => (socket.close(), true),
        () => false,
      );
    };
    expect([await opens({}), await opens({ origin: "https://blog.test" })]).toEqual([true, false]);
  });
});

describe("--actions", () => {
  it.each([
    ["roles.ts", "export { bank, customer, shop };"],
    ["named.ts", "export const actions = { bank, customer, shop };"],
    ["default.ts", "export default { bank, customer, shop };"],
  ])("takes a module like %s", async (name, text) => {
    const file = moduleWith(name, text);
    const { code, out } = await aura("simulate", shop, "--actions", file, ...params, ...calm);
    expect({ code, ends: out[1]?.trim() }).toEqual({ code: 0, ends: "3  a result" });
  });

  const leaver = moduleWith(
    "leaver.ts",
    'export default { customer: { ...customer, "Counter | Leave | Order": () => "Leave" } };',
  );

  it.each([
    ["an earlier module", [shop, ...actions, ...params]],
    ["the trial", [trial]],
  ])("replaces a role's actions from %s", async (_, before) => {
    const { out } = await aura("simulate", ...before, "--actions", leaver, ...calm);
    expect(out[1]).toMatch(/^ +\d.*too expensive/);
  });

  it("is repeated in the commands that replay a failure", async () => {
    const text = "export default { bank, customer, shop: { ...shop, Pack: () => null.length } };";
    const file = moduleWith("failing.ts", text);
    const { code, out } = await aura("simulate", shop, "--actions", file, ...params, ...calm);
    expect(code).toBe(1);
    const same = `${shop} --actions ${file} --params '{"item":"tea"}' --replay `;
    expect(out.filter((line) => line.includes(same))).toHaveLength(2);
  });

  it.each([
    ["none.ts", "export const other = shop;", "exports no actions for bank or customer or shop"],
    ["some.ts", "export { shop };", "there are no actions for bank, customer"],
    ["factory.ts", "export default { shop: () => shop };", "call it in another module"],
    [
      "short.ts",
      "export default { bank, customer, shop: {} };",
      "Pass a function as actions.shop.",
    ],
  ])("refuses a module like %s", async (name, text, says) => {
    const { code, errors } = await aura("simulate", shop, "--actions", moduleWith(name, text));
    expect(code).toBe(2);
    expect(errors.join()).toContain(says);
  });

  it("says how to give the params that are missing", async () => {
    const { errors } = await aura("attack", shop, ...actions);
    expect(errors.join()).toMatch(/sale needs params: .*'item'.* pass --params JSON/);
  });
});

describe("aura attack", () => {
  const reportOf = async (...args: readonly string[]): Promise<unknown> =>
    JSON.parse((await aura("attack", trial, "--json", ...args)).out.join(""));

  it("changes a passed payload, and counts a passed check", async () => {
    const lie = ["--only", "customer:lie:Counter.cents=zeros"];
    expect(await reportOf(...lie)).toMatchObject([
      { harm: "unclear", outcome: "another result: nothing checks Counter" },
    ]);
    const checking = moduleWith(
      "checking.ts",
      `import { accepted, rejected } from ${quoted("dsl/index.ts")};
      const accept = ({ cents }) => (cents > 0 ? accepted : rejected("TooLow", "too low"));
      export default { shop: { ...shop, Counter: { accept } } };`,
    );
    expect(await reportOf(...lie, "--actions", checking)).toMatchObject([
      { harm: "none", noticed: [expect.stringContaining("TooLow")] },
    ]);
    const subtle = ["--only", "customer:lie:Counter.cents=other", "--actions", checking];
    expect(await reportOf(...subtle)).toMatchObject([
      { harm: "bad", outcome: "another result: the accept check of Counter passed it" },
    ]);
  });

  it("inverts the attacker's own boolean, whatever the others of its family said", async () => {
    const council = "test/contracts/council";
    bench.write(
      "split.ts",
      `import { chair, member } from ${quoted(`${council}/actions.ts`)};
      import { trialOf } from ${quoted("runtime/simulator/index.ts")};
      import { council } from ${quoted(`${council}/generated/council.protocol.ts`)};
      const actions = { chair, member: { ...member, Mind: ({ self }) => self === "bob" } };
      const participants = { chair: "alice", clerk: "alice", member: ["bob", "carol"] };
      export const trial = trialOf({ scripts: council.scripts, actions, begin: () => ({ participants }) });`,
    );
    const { out } = await aura(
      "attack",
      join(bench.folder, "split.ts"),
      "--only",
      "Vote.yes=other",
    );
    expect(out[1]).toContain("another result: nothing checks Vote");
  });

  it("ends when the attacker skips the only wait of a loop", async () => {
    expect(await reportOf("--only", "customer:hurry:Quote")).toMatchObject([{ harm: "none" }]);
  });
});
