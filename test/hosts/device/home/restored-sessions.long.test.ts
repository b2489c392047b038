/** A device that recognises a restore ends its open sessions, so that it never draws their `entropy` again. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { ScriptNode } from "../../../../dsl/projection/script.ts";
import { Home } from "../../../../hosts/device/index.ts";
import type { OpenHomeOptions } from "../../../../hosts/device/index.ts";
import { Restore } from "../../../../hosts/device/context/restore.ts";
import { openKeyStore } from "../../../../hosts/device/folder/folder.ts";
import { doubtOf } from "../../../../runtime/index.ts";
import { roleSecretName, storedSeedOf } from "../../../../runtime/session/journal/secret.ts";
import { hear, protocolOf, say, scriptOf } from "../../../runtime/scripts.ts";
import { DeviceDisk } from "../world/disk.ts";
import { DAY, World } from "../world/world.ts";
import { KINDS } from "./shop.ts";
import type { Kind } from "./shop.ts";

interface Context {
  readonly entropy: (purpose: string) => (length: number) => Uint8Array;
}

const nonceOf = ({ entropy }: Context): string => entropy("nonce")(8).join();

/** A two-round signature, whose challenge waits for `challenge`. */
class Signing {
  readonly world = new World();
  readonly responses: string[] = [];
  readonly orphans: string[] = [];
  readonly onOrphan = ({ step }: { readonly step: string }) => void this.orphans.push(step);
  readonly protocol;
  challenge = (): void => undefined;
  /** While this is set, new sessions never get their challenge. */
  isSilent = false;
  #signer = "signer";

  private constructor(first: readonly ScriptNode[]) {
    const asked = new Promise<void>((resolve) => (this.challenge = resolve));
    const respond = (context: Context) => (this.responses.push(nonceOf(context)), { text: "s" });
    this.protocol = protocolOf({
      asker: scriptOf(
        "asker",
        hear("Commit", "signer"),
        say(
          "Challenge",
          async () => (await (this.isSilent ? new Promise(() => undefined) : asked), { text: "c" }),
        ),
        hear("Response", "signer"),
      ),
      signer: scriptOf(
        "signer",
        ...first,
        say("Commit", (context: Context) => ({ text: nonceOf(context) })),
        hear("Challenge", "asker"),
        say("Response", respond),
      ),
    });
  }

  static async create(kind: Kind, ...first: readonly ScriptNode[]): Promise<Signing> {
    const signing = new Signing(first);
    const { world } = signing;
    if (kind === "account") await world.account(["asker", "signer"]);
    else {
      await world.account(["asker"]);
      signing.#signer = await (await world.account(["signer"])).card();
    }
    await world.close("signer");
    await signing.open();
    return signing;
  }

  async open(options: Partial<OpenHomeOptions> = {}): Promise<void> {
    const home = await this.world.open("signer", { onOrphan: this.onOrphan, ...options });
    home.handle(this.protocol, () => ({}), { with: ["contact"] });
  }

  /** Runs a session until the signer has committed. */
  async commit() {
    const participants = { asker: "asker", signer: this.#signer };
    const run = this.world.home("asker").start(this.protocol, { participants, pace: 1000 });
    await this.world.settle();
    return run;
  }

  /** The state of the signer's record of the session, and whether it has a journal. */
  stored(session: string): { readonly role: string; readonly hasJournal: boolean } {
    const copy = new DeviceDisk(() => 0);
    copy.restore(this.world.backup("signer"), true);
    const files = copy.mount(
      () => true,
      () => undefined,
    );
    const store = openKeyStore({ folder: "/aura" }, files);
    const name = roleSecretName(session, "signer");
    const seed = store.has(name) ? storedSeedOf(store.load(name) as Uint8Array) : undefined;
    const role = seed === undefined ? "erased" : seed.isRevoked ? "revoked" : "live";
    return { role, hasJournal: store.has(`${name}-journal-0`) };
  }

  get errors(): readonly string[] {
    return this.world.device("signer").errors.map(String);
  }
}

const ERASED = { role: "erased", hasJournal: false };
const ENDED = { reason: "Failed", detail: "this device was restored from a backup" };
const hold = { instruction: "Compute", label: "Hold", once: true, action: () => 1 } as const;

describe.each(KINDS)("a restore (%s)", (kind) => {
  it("erases the seed before the device is online, and reports a side effect", async () => {
    const signing = await Signing.create(kind, hold);
    const { world } = signing;
    const run = await signing.commit();
    expect(signing.stored(run.session.id)).toEqual({ role: "live", hasJournal: true });
    world.restore("signer", world.backup("signer"));
    world.offline("signer");
    signing.challenge();
    await signing.open();
    expect(signing.stored(run.session.id).role).not.toBe("live");
    world.online("signer");
    // A contact is not told, since any event could contradict one that the signer has lost.
    const end = kind === "account" ? ENDED : { code: "Timeout" };
    await expect(world.run(run.result)).rejects.toMatchObject(end);
    await world.settle();
    expect([signing.responses, signing.orphans]).toEqual([[], ["Hold"]]);
    expect(signing.stored(run.session.id)).toEqual(ERASED);
    expect(signing.errors).toContainEqual(expect.stringContaining(ENDED.detail));
  });

  it("holds after a crash at any write, even if the next start denies it", async () => {
    const signing = await Signing.create(kind, hold);
    const { world } = signing;
    const { session } = await signing.commit();
    await world.close("signer", "asker");
    const backup = world.backup("signer");
    let recognised = 0;
    for (let writes = 0, hasCrashed = true; hasCrashed; writes += 1) {
      const device = world.device("signer");
      signing.orphans.length = 0;
      world.restore("signer", backup, { isImage: true });
      world.offline("signer");
      const { crashes } = device;
      world.crash("signer", writes);
      Home.open({ ...device.options(), onOrphan: signing.onOrphan, restored: true }).catch(
        () => undefined,
      );
      await world.pass(2);
      hasCrashed = device.crashes > crashes;
      world.crash("signer");
      await signing.open({ restored: false });
      await world.pass(60);
      if (world.home("signer").snapshot().restoreId === undefined) continue;
      recognised += 1;
      expect(signing.stored(session.id), `after ${writes} writes`).toEqual(ERASED);
      expect(signing.orphans, `after ${writes} writes`).toContain("Hold");
    }
    expect(recognised).toBeGreaterThan(3);
  });
});

it("ends a session that was joined after the backup, without repeating its action", async () => {
  let holds = 0;
  const signing = await Signing.create("account", { ...hold, action: () => (holds += 1) });
  const { world } = signing;
  const backup = world.backup("signer");
  const run = await signing.commit();
  world.restore("signer", backup);
  await signing.open();
  await expect(world.run(run.result, 60)).rejects.toMatchObject(ENDED);
  await world.settle();
  expect([holds, signing.stored(run.session.id)]).toEqual([1, ERASED]);
});

it("ends the running sessions once a peer reveals the restore, and joins later ones", async () => {
  const signing = await Signing.create("account");
  const { world } = signing;
  const run = await signing.commit();
  const backup = world.backup("signer");
  await world.run(world.home("signer").issueTicket());
  await world.settle();
  world.restore("signer", backup, { isImage: true });
  world.offline("signer");
  await signing.open();
  await world.pass(20);
  expect(signing.stored(run.session.id).role).toBe("live");
  world.online("signer");
  await expect(world.run(run.result, 120)).rejects.toMatchObject(ENDED);
  signing.challenge();
  await world.run((await signing.commit()).result);
  expect([signing.responses.length, signing.stored(run.session.id)]).toEqual([1, ERASED]);
});

it("ends every session once a contact reveals the restore, which it can do only once", async () => {
  const signing = await Signing.create("contacts");
  const { world } = signing;
  signing.isSilent = true;
  const other = await signing.commit();
  signing.isSilent = false;
  await signing.commit();
  const backup = world.backup("signer");
  world.offline("signer");
  signing.challenge();
  await world.pass(5);
  world.offline("asker");
  world.online("signer");
  await world.until(() => signing.responses.length > 0, 60);
  await world.pass(5);
  world.restore("signer", backup, { isImage: true });
  world.offline("signer");
  await signing.open();
  world.online("asker");
  await world.pass(60);
  expect(signing.stored(other.session.id).role).toBe("live");
  const onForgotten = vi.spyOn(Restore.prototype, "onForgotten");
  onTestFinished(() => onForgotten.mockRestore());
  world.online("signer");
  await world.pass(120);
  const { restoreId, standing } = await world.home("signer").status();
  expect([signing.stored(other.session.id), standing]).toEqual([ERASED, "voter"]);
  const [[signedAt] = [Infinity]] = onForgotten.mock.calls;
  (onForgotten.mock.contexts[0] as Restore).onForgotten(signedAt);
  expect(await world.home("signer").status()).toMatchObject({ restoreId, standing });
});

it("undoes a step, and reports one whose undo needs the erased entropy", async () => {
  const undone: string[] = [];
  const signing = await Signing.create(
    "account",
    { ...hold, undo: () => void undone.push("Hold") },
    { ...hold, label: "Draw", undo: (context: Context) => void undone.push(nonceOf(context)) },
  );
  const { world } = signing;
  const run = await signing.commit();
  world.restore("signer", world.backup("signer"));
  await signing.open();
  await world.pass(60);
  expect([undone, signing.orphans]).toEqual([["Hold"], ["Draw"]]);
  expect(signing.stored(run.session.id)).toEqual(ERASED);
});

it("undoes nothing while a peer may commit, although the backup shows no message", async () => {
  const world = new World();
  await world.account(["shop", "bank"]);
  const undone: string[] = [];
  const protocol = protocolOf({
    shop: scriptOf(
      "shop",
      { ...hold, undo: () => void undone.push("Hold") },
      hear("Ready", "bank"),
      say("Bill", "b"),
      { ...hear("Paid", "bank"), commits: true } as ScriptNode,
    ),
    bank: scriptOf("bank", say("Ready", "r"), hear("Bill", "shop"), {
      ...say("Paid", () => new Promise(() => undefined)),
      commits: true,
    } as ScriptNode),
  });
  world.home("shop").start(protocol, { participants: { shop: "shop", bank: "bank" }, pace: 1000 });
  await world.settle();
  const backup = world.backup("shop");
  world.home("bank").handle(protocol, () => ({}));
  await world.settle();
  world.crash("bank");
  world.restore("shop", backup);
  (await world.open("shop")).handle(protocol, () => ({}));
  await world.pass(60);
  const missing = world.device("shop").errors.flatMap((error) => doubtOf(error)?.missing ?? []);
  expect([undone, missing]).toEqual([[], ["bank"]]);
});

it.each([true, false])("leaves a recovery to the owner, who wants it: %s", async (isWanted) => {
  const world = new World();
  const phone = await world.account(["phone"], ["bob", "cy"]);
  await world.run(phone.makeKey("dkd", { members: ["phone"], threshold: 1 }));
  await world.run(phone.entrust("dkd", { members: ["bob", "cy"], threshold: 2 }));
  world.device("phone").policy = { recovery: () => new Promise<boolean>(() => undefined) };
  const { recovered } = await world.recover("bob", "new");
  const end = recovered.then(
    () => "recovered",
    (error: { readonly reason: string }) => error.reason,
  );
  await world.pass(DAY);
  world.device("phone").policy = { recovery: () => isWanted };
  for (const name of ["phone", "cy"]) {
    world.restore(name, world.backup(name));
    await world.open(name);
  }
  expect(await world.run(end, 5 * DAY)).toBe(isWanted ? "recovered" : "Vetoed");
});
