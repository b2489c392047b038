/** An `undo` in a stream needs `once` in the contract. Only new sessions are refused. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { connect } from "../../../hosts/client/index.ts";
import { ask, serve } from "../../../hosts/server/index.ts";
import type { WorkflowService } from "../../../hosts/server/index.ts";
import { localAgents } from "../../../runtime/index.ts";
import { fleet, trialOf } from "../../../runtime/simulator/testing.ts";
import { compile } from "../../fuzz/hosts/compile.ts";
import type { Deal } from "../../fuzz/hosts/compile.ts";
import { temporaryFolder } from "../relay/harness.ts";

const HEAD = 'roles: { shop: one, guest: one }, within: "1d"';
const tell = (label: string, more = ""): string =>
  `.broadcast("${label}", { by: "shop", schema: z.int(), ${more} })`;
const callee = `export const bill = choreography("bill", { ${HEAD}, session: "Charge" })${tell("Charge")}.returns("nothing");`;

/** Each iteration begins with `first`. `Join` precedes the loop, and `Stop` leaves it. */
const sourceOf = (first: string, bound = 'until: "cancelled"'): string => `${callee}
export const deal = choreography("deal", { ${HEAD}, session: "Join . rec Next { Charge . { More . Next | Stop } }" })
  ${tell("Join")}.rec("Next", { ${bound} }, (l) => l${first}.choice("More | Stop", { by: "shop", branches: {
    More: (b) => b.broadcast("More", { by: "shop", commits: true }).again("Next"), Stop: (b) => b${tell("Stop")} } }))
  .returns("nothing");`;

const sources = {
  unmarked: sourceOf(tell("Charge")),
  marked: sourceOf(tell("Charge", "once: true")),
  committing: sourceOf(tell("Charge", "commits: true")),
  bounded: sourceOf(tell("Charge"), "atMost: 5"),
  calling: sourceOf(
    '.call("Charge", { choreography: bill, roles: { shop: "shop", guest: "guest" }, params: () => ({}) })',
  ),
};
const protocols = await compile(Object.values(sources));
const protocolOf = (name: keyof typeof sources): Deal => protocols.get(sources[name]) as Deal;
const deal = protocolOf("unmarked");

const run = (): number => 1;
const undone = { run, undo: (): void => undefined };
const plain = { Join: run, Charge: run, Stop: run, "More | Stop": (): string => "Stop" };
const actions = { shop: { ...plain, Charge: undone } };
const participants = { shop: "ann", guest: "bob" };
const REFUSAL = /'Charge' has an undo in a stream.*Write once: true in the options of 'Charge'/;

function play(protocol: Deal, shop: object): Promise<unknown> {
  return fleet("ann", "bob").play(protocol, { participants, actions: { shop } });
}

function served(options: object): WorkflowService {
  const service = serve(deal as never, { role: ["shop", "guest"], ...options });
  onTestFinished(() => service.close());
  return service;
}

it("is refused for a repeated step, also in a callee", async () => {
  await expect(play(deal, actions.shop)).rejects.toThrow(REFUSAL);
  const inCall = { ...plain, Charge: { Charge: undone } };
  await expect(play(protocolOf("calling"), inCall)).rejects.toThrow(REFUSAL);
  const deciding = { ...plain, "More | Stop": { ...undone, run: () => "Stop" } };
  await expect(play(deal, deciding)).rejects.toThrow("Move the choice's side effect to a step");
});

it.each([
  ["marked", { Charge: undone }],
  ["committing", { Charge: undone }],
  ["bounded", { Charge: undone }],
  ["unmarked", { Join: undone, Stop: undone }],
] as const)("runs in the %s contract for %j", async (name, own) => {
  await expect(play(protocolOf(name), { ...plain, ...own })).resolves.toBeDefined();
});

it("is refused by a trial, a client, and a device that starts or joins", async () => {
  expect(() => trialOf({ scripts: deal.scripts, actions })).toThrow(REFUSAL);
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const client = { url: `ws://127.0.0.1:${port}`, role: "shop", folder: false, actions };
  await expect(connect(deal as never, client as never).result).rejects.toThrow(REFUSAL);
  const [ann, bob] = localAgents("ann", "bob");
  expect(() => ann.start(deal, { participants, actions })).toThrow(REFUSAL);
  const invitations = ann.invitations(deal);
  const opened = bob.start(deal, { participants } as never);
  const invitation = await invitations.next();
  expect(() => ann.join(invitation, { actions })).toThrow(REFUSAL);
  await Promise.all([ann.join(invitation, { actions: { shop: plain } }).result, opened.result]);
});

describe("a server", () => {
  it("does not become ready without a session to finish", async () => {
    expect(() => served({ store: false, actions })).toThrow(REFUSAL);
    const service = served({ store: temporaryFolder(), actions, onError: () => undefined });
    await expect(service.ready).rejects.toThrow(REFUSAL);
  });

  it("finishes a stored session, and begins no other", async () => {
    const store = temporaryFolder();
    const before = served({ store, actions: { shop: { ...plain, Join: ask } } });
    await before.start({ id: "old" });
    await expect.poll(() => before.prompts()).toHaveLength(1);
    await before.close();

    const onError = vi.fn<(error: unknown) => void>();
    const service = served({ store, onError, actions: { shop: { ...actions.shop, Join: ask } } });
    await service.ready;
    expect(String(onError.mock.calls[0]?.[0])).toMatch(REFUSAL);
    await expect(service.start({ id: "new" })).rejects.toThrow(REFUSAL);
    await service.answer("old", "Join", 1);
    await service.result("old");
  });

  it("runs no action of a new session if a function gives the actions", async () => {
    const Join = vi.fn<() => number>(run);
    const onError = vi.fn<(error: unknown) => void>();
    const shop = { ...actions.shop, Join };
    await served({ store: temporaryFolder(), onError, actions: () => ({ shop }) }).start({
      id: "s",
    });
    await expect.poll(() => onError.mock.calls.join()).toMatch(REFUSAL);
    expect(Join).not.toHaveBeenCalled();
  });
});
