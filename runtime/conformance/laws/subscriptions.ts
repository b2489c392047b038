/**
 * Conformance tests of `subscribe` and `onRetract`: which listeners are called, and in which order.
 */
import { OTHER_SESSION, SESSION, adopted, deviceMember, stepBy } from "../fixtures.ts";
import type { Law } from "../trial.ts";

export const subscriptionLaws: readonly Law[] = [
  {
    name: "a subscriber receives each admitted event once, and no refused event",
    run: async (trial) => {
      const ledger = await trial.ledger();
      const heard: number[] = [];
      const stop = ledger.subscribe(({ nonce }) => heard.push(nonce));
      const offer = (bytes: Uint8Array): string => ledger.append(bytes).status;
      const [first, second, third] = [0, 1, 2].map((nonce) => stepBy("alice", { nonce }).bytes);
      const none = new Uint8Array();
      trial.same("append(…).status at first", offer(first ?? none), "admitted");
      trial.same("append(…).status again", offer(first ?? none), "known");
      trial.same("append(…).status of invalid bytes", offer(Uint8Array.of(0xf6)), "quarantined");
      offer(second ?? none);
      stop();
      offer(third ?? none);
      trial.same("nonces delivered before unsubscribing after 1", heard, [0, 1]);
    },
  },
  {
    name: "a scope limits a subscription to a session, or to one of its steps",
    run: async (trial) => {
      const ledger = await trial.ledger();
      const heard: string[] = [];
      ledger.subscribe(({ author }) => heard.push(`all ${author}`));
      ledger.subscribe(({ author }) => heard.push(`session ${author}`), { session: SESSION });
      const scope = { session: SESSION, step: "Reveal" };
      ledger.subscribe(({ author }) => heard.push(`step ${author}`), scope);
      ledger.append(stepBy("alice").bytes);
      ledger.append(stepBy("bob", { step: "Reveal" }).bytes);
      ledger.append(stepBy("carol", { session: OTHER_SESSION }).bytes);
      trial.same("scopes and authors delivered, narrowest first", heard, [
        ...["session alice", "all alice"],
        ...["step bob", "session bob", "all bob"],
        "all carol",
      ]);
    },
  },
  {
    name: "all subscribers see one order, even if one of them writes",
    run: async (trial) => {
      const ledger = await trial.ledger();
      const heard: string[] = [];
      ledger.subscribe(({ author }) => {
        if (author === "alice") ledger.append(stepBy("bob").bytes);
      });
      ledger.subscribe(({ author }) => heard.push(author));
      ledger.append(stepBy("alice").bytes);
      trial.same("authors delivered", heard, ["alice", "bob"]);
    },
  },
  {
    name: "a subscriber that throws does not prevent delivery to the others",
    run: async (trial) => {
      const ledger = await trial.ledger();
      const heard: string[] = [];
      const bug = new RangeError("a bug in the reader");
      ledger.subscribe(() => {
        throw bug;
      });
      ledger.subscribe(({ author }) => heard.push(author));
      for (const author of ["alice", "bob"]) {
        trial.same(
          "append(…) throws the reader's error",
          thrownBy(() => ledger.append(stepBy(author).bytes)) === bug,
          true,
        );
      }
      trial.same("authors delivered to the other subscriber", heard, ["alice", "bob"]);
    },
  },
  {
    name: "onRetract reports each retraction in its scope once, until it is unsubscribed",
    run: async (trial) => {
      const here = adopted({ add: [deviceMember("frank"), deviceMember("heidi")] });
      const ledger = await trial.ledger(here.votes);
      const heard: string[] = [];
      ledger.onRetract(({ author }) => heard.push(`all ${author}`));
      const stop = ledger.onRetract(({ author }) => heard.push(`session ${author}`), {
        session: SESSION,
      });
      const elsewhere = { session: SESSION, step: "Reveal" };
      ledger.onRetract(({ author }) => heard.push(`step ${author}`), elsewhere);
      for (const author of ["frank", "heidi"]) ledger.append(stepBy(author).bytes);
      const first = adopted({ remove: ["frank"] }, here.next);
      for (const vote of [...first.votes, ...first.votes]) ledger.append(vote.bytes);
      trial.same("retractions after the first removal", heard, ["session frank", "all frank"]);
      stop();
      for (const { bytes } of adopted({ remove: ["heidi"] }, first.next).votes)
        ledger.append(bytes);
      trial.same("retractions after both", heard, ["session frank", "all frank", "all heidi"]);
    },
  },
];

function thrownBy(run: () => unknown): unknown {
  try {
    run();
    return undefined;
  } catch (error) {
    return error;
  }
}
