/** Conformance test of flooding: an author cannot evict its earlier events by writing more. */
import { SESSION, stepBy } from "../fixtures.ts";
import type { Law } from "../trial.ts";

export const floodLaws: readonly Law[] = [
  {
    name: "an author cannot evict its own event by writing more events with the same nonce",
    run: async (trial) => {
      const events = Array.from({ length: 12 }, (_, value) =>
        stepBy("alice", { payload: { value } }),
      );
      await trial.runs(5, async (random) => {
        const ledger = await trial.ledger(random.shuffled(events));
        const got = ledger.events({ session: SESSION }).map(({ hash }) => hash);
        const expected = events.map(({ hash }) => hash);
        trial.same("events({ session })", got.toSorted(), expected.toSorted());
      });
    },
  },
];
