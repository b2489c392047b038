/** A contract that selects members of a family, on whole Homes and in a room. */
import { expect, it, onTestFinished } from "vitest";
import { connect } from "../../hosts/client/index.ts";
import { serve } from "../../hosts/server/index.ts";
import type { RoleActions } from "../../dsl/index.ts";
import { site, watched } from "../hosts/server/shop.ts";
import { World } from "../hosts/device/world/world.ts";
import { election } from "./election/generated/election.protocol.ts";

const registrar: RoleActions<typeof election, "registrar"> = { Key: ({ to }) => `key of ${to}` };

/** Members that note their decisions, and what they hold at the end. */
function members(lead: (self: string) => string | Promise<string> = () => "me") {
  const deciders: string[] = [];
  const held: Record<string, unknown> = {};
  const member: RoleActions<typeof election, "member"> = {
    Lead: ({ self }) => lead(self),
    Brief: ({ to }) => `for ${to}`,
    "Open | Close": ({ self }) => (deciders.push(self), "Open"),
    Ready: ({ self, Brief, Key }) => ((held[self] = { Brief, Key }), true),
  };
  return { member, deciders, held };
}

async function account(member: RoleActions<typeof election, "member">) {
  const world = new World();
  const family = ["ann", "ben", "cas"];
  await world.account(["office", ...family]);
  for (const id of family) world.home(id).handle(election, () => ({ actions: { member } }));
  const participants = { registrar: "office", member: family };
  const start = () =>
    world.home("office").start(election, { participants, actions: { registrar } });
  return { world, start };
}

it("lets the selected member alone decide and receive, and briefs each other member", async () => {
  const { member, deciders, held } = members();
  const { world, start } = await account(member);
  expect(await world.run(start().result)).toBe("ann");
  await world.until(() => Object.keys(held).length === 3);
  expect(deciders).toEqual(["ann"]);
  expect(held).toEqual({
    ann: { Key: "key of ann" },
    ben: { Brief: "for ben" },
    cas: { Brief: "for cas" },
  });
});

it("hands the lead on when the first member has crashed", async () => {
  const { member, held } = members();
  const { world, start } = await account(member);
  world.crash("ann");
  expect(await world.run(start().result)).toBe("ben");
  expect(held).toEqual({ ben: { Key: "key of ben" }, cas: { Brief: "for cas" } });
});

it("times out without a majority, and names the silent members", async () => {
  const { world, start } = await account(members().member);
  world.crash("ann");
  world.crash("ben");
  await expect(world.run(start().result)).rejects.toMatchObject({
    code: "Timeout",
    where: { step: "Lead" },
    missing: ["ann", "ben"],
    blamed: [],
  });
});

it("hands the lead on in a room, and the member that was too slow follows", async () => {
  const { network, time, pass } = site();
  const service = serve(election, {
    server: network.server,
    time,
    role: "registrar",
    families: { member: { min: 3, max: 3 } },
    authenticate: ({ credential = "" }) => credential,
    actions: { registrar },
  });
  onTestFinished(async () => void (await Promise.all([service.close(), pass(15)])));
  const asked: string[] = [];
  const { member, deciders } = members((self) =>
    asked.push(self) === 1 ? new Promise(() => undefined) : "me",
  );
  const client = {
    url: network.url,
    time,
    room: "hall",
    role: "member",
    actions: { member },
  } as const;
  const runs = ["ann", "ben", "cas"].map((credential) =>
    watched(connect(election, { ...client, credential }).result),
  );
  await pass(40);
  expect(asked).toHaveLength(2);
  expect(deciders).toEqual([asked[1]]);
  expect(runs.map(({ value }) => value)).toEqual([asked[1], asked[1], asked[1]]);
});
