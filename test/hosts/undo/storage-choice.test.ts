/** `serve` and `connect` refuse side effects that a crash would forget, and their advice works. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { connect } from "../../../hosts/client/index.ts";
import { ask, serve, withVersions } from "../../../hosts/server/index.ts";
import type { WorkflowService } from "../../../hosts/server/index.ts";
import { expense } from "../../contracts/office/generated/expense.protocol.ts";
import { resale } from "../../contracts/payments/generated/resale.protocol.ts";
import { protocolOf, say, scriptOf } from "../../runtime/scripts.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { Cluster } from "../server/cluster.ts";
import { ORDER, PAID, charges, plainShop, shopProtocol, site } from "../server/shop.ts";
import { FINE, expenseActions, taxi } from "../server/workflows/office.ts";

const nothing = (): void => undefined;
const undone = { run: () => 30, undo: nothing };

function served(protocol: { readonly roles: object }, options: object): WorkflowService {
  const role = Object.keys(protocol.roles);
  const service = serve(protocol as never, { role, ...options });
  onTestFinished(() => service.close());
  return service;
}

const sale = (Paid: unknown) => ({ provider: { Sale: { Paid } } });
const charging = shopProtocol([ORDER, charges("Paid", () => PAID)]);
const committing = protocolOf({
  shop: scriptOf("shop", { ...say("Done", "done"), commits: true } as never),
});

describe("serve", () => {
  it.each([
    ["a once step", expense, { actions: expenseActions() }],
    ["a commit point", committing, {}],
    ["save", plainShop, { save: nothing }],
    ["an undo that is passed in a call", resale, { actions: sale({ run: ask, undo: nothing }) }],
    ["an earlier version", withVersions({ ...plainShop, digest: "next" }, charging), {}],
  ])("demands a store for %s", async (_, protocol, options) => {
    for (const unset of [{}, { store: undefined }, { onOrphan: nothing }])
      expect(() => served(protocol, { ...options, ...unset })).toThrow(
        'Pass store: "sessions", or store: false',
      );
    await served(protocol, { ...options, store: temporaryFolder() }).ready;
    await served(protocol, { ...options, store: false, onOrphan: nothing }).ready;
  });

  it("demands an undo or onOrphan in memory", () => {
    expect(() => served(expense, { actions: expenseActions(), store: false })).toThrow(
      /'Payout' has a side effect and no undo.*Pass onOrphan/,
    );
    expect(served(expense, { actions: expenseActions(undone), store: false }).sessions).toBe(0);
  });

  it("in memory without onOrphan, tells onError of a step whose undo has failed", async () => {
    const { time, pass } = site();
    const errors: unknown[] = [];
    const actions = expenseActions({ ...undone, undo: () => Promise.reject(new Error("closed")) });
    const onError = (error: unknown) => void errors.push(error);
    const service = served(expense, { actions, store: false, time, onError });
    await service.start(taxi);
    await service.answer("taxi", "Approve", FINE, { user: taxi.users.manager });
    await service.cancel("taxi");
    await pass(20);
    expect(errors.at(-1)).toMatchObject({
      reason: "Orphaned",
      orphan: { step: "Payout", answer: 30 },
      todo: expect.stringMatching(/^Pass onOrphan/),
    });
  });

  it.each([
    ["store", resale, sale({ run: ask, undo: nothing }), {}, { store: false }],
    ["onOrphan", expense, expenseActions(), { store: false }, { onOrphan: nothing }],
  ])(
    "fails a session whose actions function needs %s",
    async (name, protocol, actions, given, fix) => {
      const { time, pass } = site();
      const [onError, onPrompt] = [vi.fn<(error: unknown) => void>(), vi.fn<() => void>()];
      const options = { ...given, actions: () => actions, time, onError, onPrompt };
      const start = { id: "s", ...(protocol === expense && { params: taxi.params }) };
      const refusing = served(protocol, options);
      await refusing.start(start);
      await pass(1);
      await expect(refusing.result("s")).rejects.toMatchObject({ code: "Aborted" });
      expect(onError.mock.calls).toMatchObject([
        [{ code: "InvalidInput", todo: expect.stringContaining(`Pass ${name}`) }, { id: "s" }],
      ]);
      expect(onPrompt).not.toHaveBeenCalled();
      await served(protocol, { ...options, ...fix }).start(start);
      await pass(1);
      expect(onPrompt).toHaveBeenCalledOnce();
    },
  );
});

it("connect demands a folder for a side effect, or in memory an undo or onOrphan", async () => {
  const cluster = await Cluster.of("memory", expense, {
    role: ["manager", "provider"],
    actions: { manager: { Approve: () => FINE }, provider: { Settled: () => "tx" } },
  });
  const pay = async (options: object, Payout?: unknown): Promise<unknown> => {
    const { result } = connect(expense, {
      url: cluster.network.url,
      time: cluster.time,
      role: "finance",
      params: taxi.params,
      actions: { finance: expenseActions(Payout).finance },
      ...options,
    } as never);
    const outcome = result.catch(({ todo }: { todo: string }) => todo);
    await cluster.pass(1);
    return outcome;
  };
  expect(await pay({})).toMatch('Pass folder: "sessions", or folder: false');
  expect(await pay({ folder: undefined }, undone)).toMatch("Pass folder");
  expect(await pay({ folder: false })).toMatch("Pass onOrphan");
  expect(await pay({ folder: temporaryFolder() })).toBe("fine tx");
  expect(await pay({ folder: false }, undone)).toBe("fine tx");
  expect(await pay({ folder: false, onOrphan: nothing })).toBe("fine tx");
});
