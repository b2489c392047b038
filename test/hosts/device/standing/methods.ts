/** One ordinary use of each public member of `Home`. */
import { assert } from "vitest";
import type { Home } from "../../../../hosts/device/index.ts";
import { checkout } from "../../../fixtures/protocols/checkout/generated/checkout.protocol.ts";
import { LOGIN, MAIL, of } from "../account/scene.ts";
import { NOTE, rally } from "./scenes.ts";
import type { Family } from "./scenes.ts";

type Use = (home: Home, w: Family) => unknown;

const votersOf = (home: Home) => home.constitution.voters.map(({ id }) => id);

/** The uses that change the account come last. */
export const METHODS = {
  id: (home) => home.id,
  account: (home) => home.account,
  network: (home) => home.network,
  constitution: (home) => home.constitution,
  status: (home) => home.status(),
  snapshot: (home) => home.snapshot(),
  subscribe: (home) => home.subscribe(() => undefined)(),
  card: (home) => home.card(),
  handle: (home) => home.handle(checkout, () => ({ decline: "no" }))(),
  receipt: (home, w) => home.receipt(w.session),
  setPassphrase: (home) => home.setPassphrase(null),
  cancelRecovery: (home) => home.cancelRecovery(),
  encrypt: (home) => home.encrypt(NOTE),
  decrypt: async (home, w) => assert.deepEqual(await home.decrypt(w.ciphertext), NOTE),
  links: (home) => home.links(),
  secrets: async (home) => {
    await home.secrets("pool").put("nonce", NOTE);
    assert.deepEqual(await home.secrets("pool").take("nonce"), NOTE);
  },
  start: (home) => rally(home).result,
  derive: (home) => home.derive(MAIL),
  sign: (home) => home.sign(LOGIN),
  signBytes: (home) => home.signBytes("token", NOTE),
  verifyingKey: (home) => home.verifyingKey("token"),
  publicPackage: (home) => home.publicPackage("token"),
  lock: async (home) => (await home.lock("pay")).release(),
  count: (home) => home.count("bills"),
  issueTicket: (home) => home.issueTicket(),
  checkTicket: async (home, w) => home.checkTicket(await w.home("laptop").issueTicket()),
  revokeTickets: (home) => home.revokeTickets(),
  offerLink: (home) => home.offerLink(),
  link: async (home, { evesOffer }) => {
    const { standing } = await home.status();
    const { offer: own } = standing === "voter" ? await home.offerLink() : evesOffer;
    return home.link({ own, ...evesOffer });
  },
  checkKit: async (home, w) => assert.equal(await home.checkKit(w.kit.words), !w.wasOverridden),
  invite: async (home) => (await home.invite()).withdraw(),
  recover: async (home) => (await home.recover()).withdraw(),
  makeKey: (home) => home.makeKey("mail", { ...of(2, ...votersOf(home)), entrust: false }),
  reshare: (home) => home.reshare("sig"),
  entrust: (home) => home.entrust("sig", of(1, "bob")),
  replaceKey: (home) => home.replaceKey("sig"),
  removeDevice: (home) => home.removeDevice("cy"),
  lost: (home) => home.lost("di"),
  makeRecoveryKit: (home) => home.makeRecoveryKit(),
  revokeKit: (home, w) => home.revokeKit(w.kit.id),
  moveRelay: (home) => home.moveRelay("ws://second.invalid"),
  adopt: (home) => home.adopt(home.account.agent.ledger.state.roster),
  close: (home) => home.close(),
} satisfies Record<keyof Home, Use>;

export type Method = keyof typeof METHODS;
