/** A choreography's `keys` on `Home`, in one account and between contacts. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { PublicPackage, RoleActions } from "../../../../dsl/index.ts";
import type { Script, ScriptNode } from "../../../../dsl/projection/script.ts";
import { requireHome } from "../../../../hosts/automerge/documents/require-home.ts";
import { Home, createAccount } from "../../../../hosts/device/index.ts";
import { publicPackageOf } from "../../../../runtime/crypto/key-package.ts";
import { baseElement, times } from "../../../../runtime/crypto/ristretto.ts";
import type { SessionRun } from "../../../../runtime/index.ts";
import { openSessionFromWire } from "../../../../runtime/origin/new-session.ts";
import { dueKeyRecord, writeKeyRecords } from "../../../../runtime/session/host/encryption.ts";
import { holdsShare } from "../../../../runtime/session/journal/leaks.ts";
import { announce } from "../../../../runtime/session/send/write.ts";
import { contribute } from "../../../runtime/keys/generated/contribute.protocol.ts";
import { keyless } from "../../../runtime/keys/generated/keyless.protocol.ts";
import { separately } from "../../../runtime/keys/generated/separately.protocol.ts";
import { hear, protocolOf, say, scriptOf } from "../../../runtime/scripts.ts";
import { World } from "../world/world.ts";
import { unguarded } from "../../../../runtime/event/erasable.ts";
import { pair } from "../../../runtime/keys/generated/pair.protocol.ts";
import { undone } from "../../../runtime/keys/generated/undone.protocol.ts";

const HOLDERS = ["laptop", "phone", "tablet"];
const KINDS = ["account", "contacts"] as const;

function gate() {
  let open = (): void => undefined;
  return { passed: new Promise<void>((resolve) => (open = resolve)), open: () => open() };
}

function collectWarnings() {
  const warnings: string[] = [];
  const listener = ({ message }: Error) => void warnings.push(message);
  process.on("warning", listener);
  onTestFinished(() => void process.off("warning", listener));
  return warnings;
}

/** Three holders of `vault`, and a `desk` without a share, in their account or in its own. */
async function scene(kind: (typeof KINDS)[number], desk = "desk") {
  const world = new World();
  const laptop = await world.account(kind === "account" ? [...HOLDERS, desk] : HOLDERS);
  if (kind === "contacts") await world.account([desk]);
  await world.run(laptop.makeKey("vault", { members: HOLDERS, threshold: 2 }));
  await world.settle();
  const reads: string[] = [];
  const ends: Record<string, unknown> = {};
  const gates: Partial<Record<"Go" | "Done", Promise<void>>> = {};
  const holder: RoleActions<typeof contribute, "holder"> = {
    Own: () => 0,
    Part: ({ keys: { vault }, self }) => {
      const isOwn =
        times(
          baseElement,
          BigInt(`0x${Buffer.from(vault.share.toReversed()).toString("hex")}`),
        ).join() === vault.verifyingShare(self).join();
      reads.push(`${vault.memberNumber(self)} ${isOwn}`);
      return 0;
    },
  };
  const reader = {
    Go: async () => (await gates.Go, {}),
    Done: async () => (await gates.Done, "done"),
  };
  const follow = (name: string, run: SessionRun<unknown>) =>
    void run.result.then(
      (result) => (ends[name] = result),
      (error: unknown) => (ends[name] = error),
    );
  const serve = (name: string) =>
    world.home(name).handle(
      contribute,
      () => ({
        actions: { holder, reader },
        onRun: (run) => follow(name, run),
      }),
      { with: ["contact"] },
    );
  HOLDERS.forEach(serve);
  const cards = await world.run(Promise.all(HOLDERS.map((name) => world.home(name).card())));
  const pinned = await laptop.publicPackage("vault");
  const start = (
    keys: Record<string, PublicPackage> | undefined = kind === "contacts"
      ? { vault: pinned }
      : undefined,
  ) => {
    const participants = { reader: desk, holder: kind === "account" ? HOLDERS : cards };
    const run = world
      .home(desk)
      .start(contribute, { participants, actions: { reader }, ...(keys && { keys }) });
    follow(desk, run);
    return run;
  };
  const reshare = async () => (await world.run(laptop.reshare("vault")), world.settle());
  return {
    world,
    laptop,
    cards,
    pinned,
    reads,
    ends,
    gates,
    actions: { holder, reader },
    serve,
    start,
    reshare,
  };
}

const stale = { code: "Aborted", reason: "StaleKey", blamed: [] };

const noHandlerOn = (holder: string): unknown =>
  expect.stringMatching(`contribute waits .* vault on ${holder}, which has no handler`);

describe.each(KINDS)("between devices of %s", (kind) => {
  it("each holder reads its own share, and all know its number", async () => {
    const { world, start, reads, pinned } = await scene(kind);
    const run = start();
    expect(run.session.keys).toEqual({ vault: pinned });
    expect(await world.run(run.result)).toBe("done");
    await world.settle();
    expect(new Set(reads).size).toBeGreaterThanOrEqual(2);
    expect(["1 true", "2 true", "3 true"]).toEqual(expect.arrayContaining(reads));
    expect(world.errors).toEqual([]);
  });

  it("isHolder tells the participants that have a share from the others", async () => {
    const { world, start, actions } = await scene(kind);
    const seen = new Set<string>();
    Object.assign(actions.holder, {
      Own: ({ keys, participants: { reader, holder } }) =>
        void seen.add([reader, ...holder].map(keys.vault.isHolder).join()),
    } satisfies Partial<typeof actions.holder>);
    await world.run(start().result);
    expect([...seen]).toEqual(["false,true,true,true"]);
  });

  it("a resharing ends a session that has yet to read a share, also on a holder that slept through it", async () => {
    const { world, start, reads, gates, ends, reshare, serve } = await scene(kind);
    const go = gate();
    gates.Go = go.passed;
    const run = start();
    await world.settle();
    await reshare();
    await world.close("tablet");
    go.open();
    await expect(world.run(run.result)).rejects.toMatchObject(stale);
    await world.open("tablet");
    serve("tablet");
    await world.settle();
    expect(reads).toEqual([]);
    expect(ends["phone"]).toMatchObject(stale);
  });

  it("a holder without a handler warns of the session that waits for it", async () => {
    const { world, start, serve, gates } = await scene(kind);
    const warnings = collectWarnings();
    // A process gives each text once, so each test of this warning has its own holder.
    const holder = { account: "phone", contacts: "tablet" }[kind];
    const go = gate();
    gates.Go = go.passed;
    await world.close(holder);
    await world.open(holder);
    const run = start();
    await world.pass(30);
    expect(warnings).toEqual([noHandlerOn(holder)]);
    serve(holder);
    go.open();
    await expect(world.run(run.result)).resolves.toBe("done");
  });

  it("a session that has used its shares completes after a resharing and a restart", async () => {
    const { world, start, gates, ends, reshare, serve, reads } = await scene(kind);
    const done = gate();
    gates.Done = done.passed;
    const run = start();
    await world.settle();
    await reshare();
    await world.close("phone");
    await world.open("phone");
    serve("phone");
    await world.settle();
    const before = reads.length;
    done.open();
    expect(await world.run(run.result)).toBe("done");
    await world.settle();
    expect([ends["phone"], reads.length]).toEqual(["done", before]);
  });
});

describe("a removal", () => {
  it("ends the sessions that would still use a share for the removed device, also after a restart", async () => {
    const { world, laptop, start, gates, ends, reads, serve, pinned } = await scene("account");
    gates.Go = gate().passed;
    start();
    await world.settle();
    await world.close("desk", "tablet");
    await world.open("tablet");
    await world.run(laptop.lost("desk"));
    await world.settle();
    // The desk had no share, so only the removal can have ended the session.
    expect(await laptop.publicPackage("vault")).toEqual(pinned);
    serve("tablet");
    await world.settle();
    for (const name of HOLDERS)
      expect(ends[name]).toMatchObject({
        ...stale,
        what: expect.stringMatching(/desk has been removed/),
      });
    expect(reads).toEqual([]);
  });

  it("ends a session with contacts in which the removed device has a role", async () => {
    const { world, laptop, cards, ends, gates, actions, serve, reads } = await scene("contacts");
    const desktop = await world.add("laptop", "desktop");
    await world.run(desktop.card());
    await world.settle();
    await world.close("tablet");
    gates.Go = gate().passed;
    const participants = { reader: "desktop", holder: cards };
    desktop.start(contribute, { participants, actions }).result.catch(() => undefined);
    await world.settle();
    await world.close("desktop");
    // The tablet first sees the invitation after the removal.
    await world.open("tablet");
    await world.run(laptop.lost("desktop"));
    serve("tablet");
    await world.settle();
    for (const name of HOLDERS) expect(ends[name]).toMatchObject(stale);
    expect(reads).toEqual([]);
  });

  it("leaves the session of a stranger with the removed device's name alone", async () => {
    const { world, laptop, gates, start } = await scene("contacts");
    const { code } = await world.run(laptop.invite());
    await world.run(world.join("own desk", code, "desk"));
    await world.run((await world.open("own desk")).card());
    const go = gate();
    gates.Go = go.passed;
    const run = start();
    await world.settle();
    await world.close("own desk");
    await world.run(laptop.lost("desk"));
    await world.settle();
    go.open();
    expect(await world.run(run.result)).toBe("done");
  });

  it("leaves a session alone once no action of a holder is left, also after a restart", async () => {
    const { world, laptop, gates, ends, start, serve } = await scene("account");
    const done = gate();
    gates.Done = done.passed;
    const run = start();
    await world.settle();
    await world.close("tablet", "phone");
    await world.open("phone");
    delete ends["phone"];
    await world.run(laptop.lost("tablet"));
    serve("phone");
    await world.settle();
    done.open();
    expect(await world.run(run.result)).toBe("done");
    await world.until(() => ends["laptop"] !== undefined && ends["phone"] !== undefined);
    expect([ends["laptop"], ends["phone"]]).toEqual(["done", "done"]);
  });
});

describe("a package that is not the account's current one", () => {
  const forged = (like: PublicPackage, account = like.account) =>
    publicPackageOf({ ...like, account }, [times(baseElement, 5n), times(baseElement, 7n)]);

  it("is declined by holders, and a contact learns that it is stale", async () => {
    const { world, laptop, start, reads, reshare, pinned } = await scene("contacts");
    await reshare();
    await expect(world.run(start().result)).rejects.toMatchObject(stale);
    await expect(world.run(start({ vault: forged(pinned) }).result)).rejects.toMatchObject({
      reason: "Declined",
      detail: "the session's key vault is not the account's",
    });
    expect(reads).toEqual([]);
    expect(await world.run(start({ vault: await laptop.publicPackage("vault") }).result)).toBe(
      "done",
    );
  });

  it("is refused at the start", async () => {
    const { start, pinned, reshare } = await scene("account");
    expect(() => start({ vault: forged(pinned, "ab".repeat(32)) })).toThrow(
      /belongs to another account/,
    );
    expect(() => start({ other: pinned })).toThrow(/has no key 'other'/);
    expect(() => start({ vault: JSON.parse(JSON.stringify(pinned)) })).toThrow(
      /not a public package/,
    );
    await reshare();
    expect(() => start({ vault: pinned })).toThrow(/not the account's current sharing/);
  });

  it("is declined if a member pins it by hand", async () => {
    const { world, pinned, ends, reads } = await scene("account");
    const { agent } = world.home("desk").account;
    const { ledger } = agent;
    const cheats = [
      [{ keys: { vault: forged(pinned) } }, /not the account's/],
      [{ keys: { vault: forged(pinned, "ab".repeat(32)) } }, /another account/],
      [{ keys: { vault: pinned, sig: pinned } }, /does not pin the keys/],
      [{ keys: { vault: pinned }, deviceNames: { phone: "tablet", tablet: "phone" } }, /renames/],
    ] as const;
    for (const [at, [cheat, why]] of cheats.entries()) {
      const spec = {
        roster: { account: ledger.account, constitution: ledger.state.constitution },
        script: contribute.scripts.reader,
        participants: { reader: "desk", holder: HOLDERS },
        nonce: new Uint8Array(16).fill(at),
        secret: agent.device.random(32),
        ...cheat,
      };
      const session = openSessionFromWire(spec, {});
      // A cheater's own runtime would decline too, so it only announces the session.
      const cheater = { session, device: agent.device, ledger, time: agent.time };
      const record = dueKeyRecord(agent.host.options, session, [], {}) ?? expect.unreachable();
      writeKeyRecords(cheater, await world.run(Promise.resolve(record)));
      announce(cheater);
      await world.pass(30);
      expect(ends["phone"]).toMatchObject({
        reason: "Declined",
        detail: expect.stringMatching(why),
      });
    }
    expect(reads).toEqual([]);
  });
});

describe("between contacts", () => {
  it("a device with its own key of that name joins with another account's only if its handler expects that", async () => {
    const { world, laptop, cards, actions, pinned, start } = await scene("contacts");
    const desk = world.home("desk");
    await world.run(desk.makeKey("vault", { members: ["desk"], threshold: 1 }));
    const participants = {
      reader: await world.run(desk.card()),
      holder: ["laptop", ...cards.slice(1)],
    };
    const invite = async (keys: Record<string, PublicPackage> | undefined) => {
      const stop = desk.handle(
        contribute,
        () => ({
          actions,
          keys,
          onRun: ({ result }) => void result.catch(() => undefined),
        }),
        { with: ["contact"] },
      );
      return world.run(laptop.start(contribute, { participants, actions }).result).finally(stop);
    };
    await expect(invite(undefined)).rejects.toMatchObject({
      reason: "Declined",
      detail: expect.stringMatching(/another account's/),
    });
    await expect(invite({ vault: await desk.publicPackage("vault") })).rejects.toThrow(
      /not the one in/,
    );
    expect(await invite({ vault: pinned })).toBe("done");
    // Without `keys`, the contact pins its own key, and learns why the holders decline.
    await expect(world.run(start({}).result)).rejects.toThrow(
      /must pass this account's public package as keys/,
    );
  });

  it("a starter is told of a missing or damaged package, and of two cards with one holder's name", async () => {
    const { world, start, pinned, cards, actions } = await scene("contacts");
    expect(() => start({})).toThrow(/the account has no vault key.*pass keys: { vault:/);
    expect(() => start({ vault: { ...pinned, threshold: 1 } })).toThrow(/damaged/);
    await world.run(
      createAccount(world.device("impostor").options(), "phone", "ws://relay.invalid"),
    );
    const impostor = await world.run((await world.open("impostor")).card());
    const participants = { reader: "desk", holder: [...cards, impostor] };
    expect(() =>
      world.home("desk").start(contribute, { participants, actions, keys: { vault: pinned } }),
    ).toThrow(/two cards of the role holder are named phone/);
  });
});

it("publicPackage works on a device that has only just joined", async () => {
  const { world, laptop, pinned } = await scene("account");
  const { code } = await world.run(laptop.invite());
  await world.run(world.join("new", code));
  const asking = Home.open(world.device("new").options()).then((home) =>
    home.publicPackage("vault"),
  );
  expect(await world.run(asking)).toEqual(pinned);
});

it("a restarted holder has ten seconds to register its handler, and then warns", async () => {
  const { world, start, serve, gates } = await scene("account");
  const warnings = collectWarnings();
  const restart = async () => (await world.close("laptop"), world.open("laptop"));
  gates.Go = gate().passed;
  start();
  await world.settle();
  await restart();
  await world.pass(5);
  serve("laptop");
  await world.pass(30);
  expect(warnings).toEqual([]);
  await restart();
  await world.pass(30);
  expect(warnings).toEqual([noHandlerOn("laptop")]);
});

it("a called choreography needs no handler of its own", async () => {
  const { world } = await scene("account");
  const warnings = collectWarnings();
  const give = gate();
  const holder = { Ask: { Give: async () => (await give.passed, 1) } };
  for (const name of HOLDERS)
    world.home(name).handle(separately, () => ({ actions: { holder } }), { with: ["contact"] });
  const run = world.home("desk").start(separately, {
    participants: { reader: "desk", holder: HOLDERS },
    actions: { reader: { Ask: { Take: () => 1 } } },
  });
  await world.pass(30);
  give.open();
  await world.run(run.result);
  expect(warnings).toEqual([]);
});

describe.each(KINDS)("a share in inputs (%s)", (kind) => {
  const inputsAndCard = async () => {
    const { world, laptop, cards } = await scene(kind);
    const key = await laptop.account.key("vault");
    const [card = ""] = cards;
    return { world, laptop, key, peer: kind === "account" ? "laptop" : card };
  };
  const greeting = protocolOf({
    a: { ...scriptOf("a", hear("Hi", "b")), format: 2 },
    b: { ...scriptOf("b", say("Hi", "hi")), format: 2 },
  });
  const refusal = /hold a key share.*keys: \["vault"\]/s;

  it("is refused by start, however deep it lies", async () => {
    const { world, laptop, key } = await inputsAndCard();
    const a = kind === "account" ? "desk" : await world.home("desk").card();
    const start = (inputs: unknown) =>
      laptop.start(greeting, { participants: { a, b: "laptop" }, inputs });
    for (const inputs of [key, { key }, { list: [{ scalar: key?.secret }], run: () => 1 }])
      expect(() => start(inputs)).toThrow(refusal);
    expect(() => start({ key: key?.publicPackage })).not.toThrow();
  });

  it("is refused from a handler, unless the session resumes", async () => {
    const { world, laptop, key, peer } = await inputsAndCard();
    const options = { with: ["contact"] } as const;
    const start = (a: string, b: string) =>
      world.home("desk").start(greeting, { participants: { a, b }, pace: 1000 }).result;
    const stop = laptop.handle(greeting, () => ({ inputs: { key } }), options);
    await expect(world.run(start("desk", peer))).rejects.toMatchObject({ reason: "Declined" });
    expect(world.errors).toEqual([expect.stringMatching(refusal)]);
    stop();

    const b = kind === "account" ? "desk" : await world.home("desk").card();
    laptop.start(greeting, { participants: { a: "laptop", b }, pace: 1000 });
    await world.settle();
    await world.close("laptop");
    const saved: unknown[] = [];
    const save = (result: unknown) => void saved.push(result);
    (await world.open("laptop")).handle(greeting, () => ({ inputs: { key }, save }));
    world.home("desk").handle(greeting, () => ({}), options);
    await world.settle();
    expect(saved).toEqual([{ text: "hi" }]);
  });

  /** Returns the names of the laptop's session records that hold the share. */
  const recordsWith = (world: World, share: Uint8Array = new Uint8Array()) => {
    const { store } = requireHome(world.home("laptop"), "the test").storage;
    const names = store.names().filter((name) => name.startsWith("session-"));
    expect(names).not.toEqual([]);
    return names.filter((name) => holdsShare(store.load(name), [share]));
  };

  it("is not stored when a resumed role gets it", async () => {
    const { world, laptop, key } = await inputsAndCard();
    const b = kind === "account" ? "desk" : await world.home("desk").card();
    laptop.start(greeting, { participants: { a: "laptop", b }, pace: 1000 });
    await world.settle();
    await world.close("laptop");
    const handler = vi.fn<() => object>(() => ({ inputs: { key } }));
    (await world.open("laptop")).handle(greeting, handler);
    await world.settle();
    expect(handler).toHaveBeenCalledOnce();
    expect(recordsWith(world, key?.secret)).toEqual([]);
  });

  it("is not stored for a role that calls a built-in protocol, whose handler passes it again", async () => {
    const { world, laptop, key } = await inputsAndCard();
    const seen: unknown[] = [];
    const action = ({ device }: { readonly device: unknown }) => void seen.push(device);
    // A script without a format has the rules of the built-in protocols.
    const script = {
      ...scriptOf("a", { instruction: "Compute", label: "Use", action }),
      protocol: "built-in",
    };
    const call = {
      instruction: "RunSubProtocol",
      label: "Call",
      script,
      roles: { a: "a" },
      params: () => ({}),
      inputs: ({ device }: { readonly device: unknown }) => device,
    } as ScriptNode;
    const calling = protocolOf({
      a: { ...scriptOf("a", call, hear("Hi", "b")), format: 2 },
      b: greeting.scripts["b"] as Script,
    });
    const b = kind === "account" ? "desk" : await world.home("desk").card();
    const inputs = { key, limit: 1 };
    laptop.start(calling, { participants: { a: "laptop", b }, inputs, pace: 1000 });
    await world.settle();
    expect([seen, recordsWith(world, key?.secret)]).toEqual([[inputs], []]);
    await world.close("laptop");
    const save = vi.fn<(result: unknown) => void>();
    (await world.open("laptop")).handle(calling, () => ({ inputs: { key }, save }));
    world.home("desk").handle(calling, () => ({}), { with: ["contact"] });
    await world.settle();
    expect([seen.at(-1), save.mock.calls]).toEqual([inputs, [[{ text: "hi" }]]]);
  });
});

it("a damaged store of shares does not fail a session without keys", async () => {
  const { world, laptop } = await scene("account");
  await unguarded(laptop.account.agent.device.erasable).save("key-shares", Uint8Array.of(1));
  const inputs = { key: "a text that is long enough to be searched for a share" };
  const run = laptop.start(keyless, { participants: { holder: "laptop" }, inputs });
  await expect(world.run(run.result)).resolves.toBeUndefined();
});

it("an undo that needs a share after a resharing is reported once, and not retried", async () => {
  const { world, laptop, reshare } = await scene("account");
  const [take, orphans] = [gate(), [] as string[]];
  const Take = async () => (await take.passed, Promise.reject(new Error("no")));
  world.home("phone").handle(undone, () => ({ actions: { right: { Take } } }));
  const run = laptop.start(undone, {
    participants: { left: "laptop", right: "phone" },
    onOrphan: ({ step }) => void orphans.push(step),
  });
  await world.settle();
  await reshare();
  take.open();
  await expect(world.run(run.result)).rejects.toMatchObject({ code: "Aborted" });
  await world.pass(600);
  expect(orphans).toEqual(["Give"]);
  expect(world.device("laptop").errors).toMatchObject([{ reason: "Orphaned", cause: stale }]);
});

it("a device that learns that it was removed as lost uses its share no more", async () => {
  const world = new World();
  const laptop = await world.account(HOLDERS);
  const desk = await world.account(["desk"]);
  await world.run(laptop.makeKey("vault", { members: HOLDERS, threshold: 2 }));
  await world.settle();
  const [card, vault] = [
    await world.run(world.home("tablet").card()),
    await laptop.publicPackage("vault"),
  ];
  await world.close("tablet");
  await world.run(laptop.lost("tablet"));
  const tablet = await world.open("tablet");
  await world.settle();
  expect((await tablet.status()).standing).toBe("removed");
  tablet.handle(
    pair,
    () => ({
      actions: { left: { Give: ({ keys }) => keys.vault.share.length } },
    }),
    { with: ["contact"] },
  );
  const run = desk.start(pair, {
    participants: { left: card, right: "desk" },
    keys: { vault },
    actions: { right: { Take: () => 1 } },
  });
  await expect(world.run(run.result)).rejects.toMatchObject(stale);
});
