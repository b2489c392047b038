/** What the devices of one person say to each other. */
import { sha256 } from "@noble/hashes/sha2.js";
import { concatBytes } from "@noble/hashes/utils.js";
import {
  accepted,
  choreography,
  event,
  everyone,
  many,
  one,
  rejected,
  type,
  uncounted,
} from "../../../dsl/index.ts";
import { bytes, integer, nullable, record } from "../../../runtime/schema.ts";
import {
  Answered,
  Counted,
  Done,
  GaveUp,
  Listed,
  Promised,
  Said,
  Showed,
  done,
  isSame,
} from "./events.ts";

export const Shared = event("Shared", record({ share: nullable(bytes(32)) }), "device");
export const Sent = event("Sent", record({ number: integer(), part: bytes() }), "device");
export const Stored = event("Stored", record({ hash: bytes(32), size: integer() }), "device");

/** Two people compare six digits. Who commits first cannot choose its nonce by the other's. */
export const pairing = choreography("pairing", {
  roles: { phone: one, tablet: one },
  session: "Promise . Answer . Open . Code . { Same . { Paired | Differ . abort } | No . abort }",
  params: {},
  device: type<{
    readonly isRight: (code: string, signal: AbortSignal) => boolean | Promise<boolean>;
  }>(),
  rerun: true,
  abort: GaveUp,
})
  .broadcast("Promise", {
    by: "phone",
    event: Promised,
    payload: ({ entropy }) => ({ hash: sha256(entropy("nonce")(32)) }),
    within: 10,
  })
  .broadcast("Answer", {
    by: "tablet",
    event: Showed,
    payload: ({ entropy }) => ({ bytes: entropy("nonce")(32) }),
    within: 10,
  })
  .broadcast("Open", {
    by: "phone",
    event: Showed,
    payload: ({ entropy }) => ({ bytes: entropy("nonce")(32) }),
    accept: ({ bytes: nonce }, { Promise: { hash } }) =>
      isSame(sha256(nonce), hash)
        ? accepted
        : rejected("OtherNonce", "it is not what was promised"),
    within: 10,
  })
  .local("Code", {
    at: everyone,
    action: ({ Answer, Open }) => {
      const [a = 0, b = 0, c = 0] = sha256(concatBytes(Answer.bytes, Open.bytes));
      return String((a * 65536 + b * 256 + c) % 1_000_000).padStart(6, "0");
    },
  })
  .choice("Same | No", {
    by: "phone",
    decide: async ({ device, Code, signal }) =>
      (await device.isRight(Code, signal)) ? "Same" : "No",
    branches: {
      Same: (b) =>
        b
          .broadcast("Same", { by: "phone", event: Done, payload: done, within: 60 })
          .choice("Paired | Differ", {
            by: "tablet",
            decide: async ({ device, Code, signal }) =>
              (await device.isRight(Code, signal)) ? "Paired" : "Differ",
            branches: {
              Paired: (c) =>
                c.broadcast("Paired", {
                  by: "tablet",
                  event: Done,
                  payload: done,
                  within: 60,
                }),
              Differ: (c) =>
                c
                  .broadcast("Differ", {
                    by: "tablet",
                    event: Done,
                    payload: done,
                    within: 60,
                  })
                  .abort("abort", { by: "tablet", reason: "the codes differ", within: 10 }),
            },
          }),
      No: (b) =>
        b
          .broadcast("No", { by: "phone", event: Done, payload: done, within: 60 })
          .abort("abort", { by: "phone", reason: "the codes differ", within: 10 }),
    },
  })
  .returns("Code");

/** A fleet gets a new key. Whoever has not taken it in time is left behind, and everyone hears who. */
export const keyRotation = choreography("key-rotation", {
  roles: { keeper: one, device: many },
  session: "Deliver . Install*? . Switch",
  params: {},
  device: type<{ readonly install: (key: Uint8Array) => boolean }>(),
  rerun: true,
  abort: GaveUp,
})
  .send("Deliver", {
    by: "keeper",
    to: "device",
    event: Showed,
    payload: ({ entropy }) => ({ bytes: entropy("fleet key", { shared: true })(32) }),
    sealed: true,
    within: 10,
  })
  .collect("Install", {
    by: "device",
    event: Answered,
    payload: ({ device, Deliver }) => ({ yes: device.install(Deliver.bytes) }),
    accept: ({ yes }) => (yes ? accepted : uncounted),
    atLeast: "all",
    within: 20,
    onTimeout: "absent",
  })
  .broadcast("Switch", {
    by: "keeper",
    event: Listed,
    payload: ({ Install }) => ({ devices: Install.map(({ author }) => author) }),
    within: 30,
  })
  .returns("Switch");

/** A lost device is erased after a day, in which any of the owner's others can say that it is not lost. */
export const remoteErase = choreography("remote-erase", {
  roles: { owner: many, asker: one, lost: one },
  session: "Ask . Grace . Erase . Erased?",
  params: type<{ readonly device: string; readonly grace: number }>(),
  device: type<{ readonly erase: () => void }>(),
  rerun: true,
  abort: GaveUp,
})
  .broadcast("Ask", {
    by: "asker",
    event: Said,
    payload: ({ params }) => ({ text: params.device }),
    within: 10,
  })
  .wait("Grace", { at: everyone, epochs: "grace", vetoedBy: "owner" })
  .broadcast("Erase", { by: "asker", event: Done, payload: done, within: 20 })
  .broadcast("Erased", {
    by: "lost",
    event: Done,
    payload: ({ device }) => {
      device.erase();
      return {};
    },
    within: 100,
    onTimeout: "absent",
  })
  .returns("Ask");

/** Two of the keepers are enough to open a secret, and a keeper may say no. */
export const secretRelease = choreography("secret-release", {
  roles: { asker: one, keeper: many },
  session: "Ask . Share* . Opened",
  params: type<{ readonly reason: string }>(),
  device: type<{
    readonly share: Uint8Array;
    readonly allows: (reason: string, signal: AbortSignal) => boolean | Promise<boolean>;
  }>(),
  rerun: true,
  abort: GaveUp,
})
  .broadcast("Ask", {
    by: "asker",
    event: Said,
    payload: ({ params }) => ({ text: params.reason }),
    within: 5,
  })
  .distribute("Share", {
    by: "keeper",
    to: "asker",
    event: Shared,
    payload: async ({ device, Ask, signal }) => ({
      share: (await device.allows(Ask.text, signal)) ? device.share : null,
    }),
    accept: ({ share }) => (share === null ? uncounted : accepted),
    sealed: true,
    atLeast: 2,
    within: 50,
  })
  .local("Opened", {
    at: "asker",
    action: ({ Share }) => Share.flatMap(({ payload }) => payload.share ?? []),
  })
  .returns("Ask");

/** A backup counts once a part that is drawn afterwards has come back as it was. */
export const backup = choreography("backup", {
  roles: { phone: one, server: one },
  session: "Announce . Upload . Test . Restore . { Kept | Broken . abort }",
  params: {},
  device: type<{
    readonly image: Uint8Array;
    readonly store: (part: Uint8Array) => void;
    readonly load: (from: number) => Uint8Array;
  }>(),
  rerun: true,
  abort: GaveUp,
})
  .broadcast("Announce", {
    by: "phone",
    event: Stored,
    payload: ({ device }) => ({ hash: sha256(device.image), size: device.image.length }),
    within: 10,
  })
  .send("Upload", {
    by: "phone",
    to: "server",
    event: Sent,
    payload: ({ device }) => ({ number: 0, part: device.image }),
    accept: ({ part }, { Announce }) =>
      isSame(sha256(part), Announce.hash)
        ? accepted
        : rejected("OtherImage", "the hash is another's"),
    sealed: true,
    within: 100,
  })
  .broadcast("Test", {
    by: "phone",
    event: Counted,
    payload: ({ Announce, entropy }) => ({ number: (entropy("test")(1)[0] ?? 0) % Announce.size }),
    within: 10,
  })
  .send("Restore", {
    by: "server",
    to: "phone",
    event: Sent,
    payload: ({ device, Upload, Test }) => {
      device.store(Upload.part);
      return { number: Test.number, part: device.load(Test.number) };
    },
    sealed: true,
    within: 20,
  })
  .choice("Kept | Broken", {
    by: "phone",
    decide: ({ device, Restore, Test }) =>
      isSame(device.image.subarray(Test.number), Restore.part) ? "Kept" : "Broken",
    branches: {
      Kept: (b) => b.broadcast("Kept", { by: "phone", event: Done, payload: done, within: 10 }),
      Broken: (b) =>
        b
          .broadcast("Broken", { by: "phone", event: Done, payload: done, within: 10 })
          .abort("abort", { by: "phone", reason: "the backup cannot be restored", within: 10 }),
    },
  })
  .returns("Announce");
