/** One account for each way in which a device can come to a standing. */
import type { Home, OfferedLink, RecoveryKit } from "../../../../hosts/device/index.ts";
import { changedByHand } from "../../../../runtime/index.ts";
import { pingPong } from "../../../fixtures/protocols/ping-pong/generated/ping-pong.protocol.ts";
import { of } from "../account/scene.ts";
import { DAY, World } from "../world/world.ts";

const DEVICES = ["laptop", "phone", "tablet"];
const KEYSETS = ["dkd", "sig", "link", "token"];
export const OTHERS = ["laptop", "tablet", "bob", "cy", "di"];
export const NOTE = Uint8Array.of(1, 2, 3);

/** Three devices with 2-of-3 keys and a kit. Bob guards the keys, and Cy and Di are there to be removed. Eve has another account. */
export class Family extends World {
  ciphertext: Uint8Array = new Uint8Array();
  session = "";
  kit: RecoveryKit = { id: "", words: [] };
  wasOverridden = false;
  evesOffer: OfferedLink = { offer: new Uint8Array(), publicKey: new Uint8Array() };

  static async create(): Promise<Family> {
    const w = new Family(1, { cooldown: 2 * DAY });
    const [laptop, eve] = [await w.account(DEVICES, ["bob", "cy", "di"]), await w.account(["eve"])];
    for (const keyset of KEYSETS) {
      await w.run(laptop.makeKey(keyset, of(2, ...DEVICES)));
      await w.run(eve.makeKey(keyset, of(1, "eve")));
    }
    await w.run(laptop.entrust(KEYSETS, of(1, "bob")));
    w.kit = await w.run(laptop.makeRecoveryKit());
    w.ciphertext = await w.run(laptop.encrypt(NOTE));
    w.evesOffer = await w.run(eve.offerLink({ until: "1000d" }));
    await w.close("eve");
    laptop.handle(pingPong, () => ({ onRun: () => undefined }), { with: ["guardian"] });
    const run = rally(w.home("phone"));
    await w.run(run.result);
    w.session = run.session.id;
    await w.settle();
    return w;
  }

  /** Removes the tablet by a manual override, which only these members adopt. */
  async override(...adopters: readonly string[]): Promise<void> {
    await this.close("tablet");
    this.wasOverridden = true;
    const roster = changedByHand(this.home("laptop").account.agent.ledger, { remove: ["tablet"] });
    for (const id of adopters) await this.run(this.home(id).adopt(roster));
    await this.pass(60);
  }
}

/** Starts a session with the laptop. */
export function rally(home: Home) {
  const participants = { pinger: home.id, ponger: "laptop" };
  return home.start(pingPong, { participants, params: { rounds: 1 } });
}

/** The phone is away while the account changes, and is then opened again. */
async function whilePhoneIsAway(w: Family, change: () => Promise<unknown>): Promise<Home> {
  await w.close("phone");
  await change();
  await w.settle();
  const home = await w.open("phone");
  await w.pass(60);
  return home;
}

/** Each brings a member to a standing, and returns it. */
export const SCENES = {
  voter: async (w) => w.home("phone"),
  guardian: async (w) => w.home("bob"),
  "new device of a recovery": async (w) => {
    await w.close("phone");
    await w.recover("bob", "new", ["phone"]);
    await w.pass(60);
    return w.home("new");
  },
  "device that missed an override": async (w) => {
    await w.override("laptop", "bob", "cy", "di");
    return w.home("phone");
  },
  "guardian that missed an override": async (w) => {
    await w.override("laptop", "phone", "cy", "di");
    return w.home("bob");
  },
  "device removed by a vote": async (w) => {
    await w.run(w.home("laptop").removeDevice("phone"));
    return w.home("phone");
  },
  "guardian removed by a vote": async (w) => {
    await w.add("laptop", "flo", "guardian");
    await w.run(w.home("laptop").removeDevice("flo"));
    return w.home("flo");
  },
  "device removed as lost": (w) => whilePhoneIsAway(w, () => w.run(w.home("laptop").lost("phone"))),
  "device replaced by a recovery": (w) =>
    whilePhoneIsAway(w, async () => w.run((await w.recover("bob", "new", ["phone"])).recovered)),
  "backup of a removed device": (w) =>
    whilePhoneIsAway(w, async () => {
      const backup = w.backup("phone");
      await w.run(w.home("laptop").lost("phone"));
      w.restore("phone", backup);
    }),
  "backup without a network": async (w) => {
    w.restore("phone", w.backup("phone"));
    w.offline("phone");
    return w.open("phone");
  },
  "backup older than the relay's retention": async (w) => {
    const backup = w.backup("phone");
    await w.run(w.home("phone").count("bills"));
    await w.settle();
    await w.close("phone");
    w.offline(...OTHERS);
    w.relay.expire();
    w.restore("phone", backup);
    return w.open("phone");
  },
  "closed device": async (w) => {
    const home = w.home("phone");
    await w.close("phone");
    return home;
  },
} satisfies Record<string, (w: Family) => Promise<Home>>;
