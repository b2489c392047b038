import * as z from "zod";
import { choreography, one } from "../../../dsl/index.ts";

/** The instalments of docs/guides/calendars.md: the pupil can stop before each payment's date. */
export const course = choreography("course", {
  roles: { school: one, pupil: one },
  session:
    "rec Week { first ( Lesson || Stop ) . { Share . { Next . Week | Done } | Stopped } } . Refund",
  params: z.object({ days: z.array(z.date()) }),
  within: "1h",
})
  .rec("Week", { atMost: 4 }, (week) =>
    week
      .parallel(
        "Lesson || Stop",
        {
          Lesson: (b) =>
            b.wait("Lesson", {
              at: "school",
              until: ({ params, turn }) => params.days[turn] ?? new Date(0),
            }),
          Stop: (b) => b.broadcast("Stop", { by: "pupil", schema: z.string(), interrupts: true }),
        },
        { first: "school" },
      )
      .choice("Share | Stopped", {
        by: "school",
        decide: ({ Stop }) => (Stop === undefined ? "Share" : "Stopped"),
        branches: {
          Share: (paid) =>
            paid
              .broadcast("Share", { by: "school", schema: z.int(), once: true, commits: true })
              .choice("Next | Done", {
                by: "school",
                decide: ({ turn }) => (turn < 3 ? "Next" : "Done"),
                branches: {
                  Next: (b) => b.broadcast("Next", { by: "school" }).again("Week"),
                  Done: (b) => b.broadcast("Done", { by: "school" }),
                },
              }),
          Stopped: (b) => b.broadcast("Stopped", { by: "school" }),
        },
      }),
  )
  .broadcast("Refund", { by: "school", schema: z.int() })
  .returns("Refund");

/** The same, but the pupil pays, and so begins each iteration before the arbiter does. */
export const dues = choreography("dues", {
  roles: { school: one, pupil: one },
  session:
    "rec Week { first ( Lesson || Stop ) . { Share . { Next . Week | Done } | Stopped } } . Refund",
  params: z.object({ days: z.array(z.date()) }),
  within: "1h",
})
  .rec("Week", { atMost: 4 }, (week) =>
    week
      .parallel(
        "Lesson || Stop",
        {
          Lesson: (b) =>
            b.wait("Lesson", {
              at: "school",
              until: ({ params, turn }) => params.days[turn] ?? new Date(0),
            }),
          Stop: (b) => b.broadcast("Stop", { by: "pupil", schema: z.string(), interrupts: true }),
        },
        { first: "school" },
      )
      .choice("Share | Stopped", {
        by: "pupil",
        decide: ({ Stop }) => (Stop === undefined ? "Share" : "Stopped"),
        branches: {
          Share: (paid) =>
            paid
              .broadcast("Share", { by: "pupil", schema: z.int(), once: true, commits: true })
              .choice("Next | Done", {
                by: "pupil",
                decide: ({ turn }) => (turn < 3 ? "Next" : "Done"),
                branches: {
                  Next: (b) => b.broadcast("Next", { by: "pupil" }).again("Week"),
                  Done: (b) => b.broadcast("Done", { by: "pupil" }),
                },
              }),
          Stopped: (b) => b.broadcast("Stopped", { by: "pupil" }),
        },
      }),
  )
  .broadcast("Refund", { by: "pupil", schema: z.int() })
  .returns("Refund");

/** The date to cancel by comes after other steps of its block, and the race after a message that can stall. */
export const enrolment = choreography("enrolment", {
  roles: { school: one, pupil: one },
  session: "Mail . first ( Pay . Seat . Start || Cancel ) . End",
  params: z.object({ start: z.date() }),
  within: "1h",
})
  .broadcast("Mail", { by: "school", schema: z.int() })
  .parallel(
    "Pay || Cancel",
    {
      Pay: (b) =>
        b
          .broadcast("Pay", { by: "pupil", schema: z.int(), until: ({ params }) => params.start })
          .broadcast("Seat", { by: "school", schema: z.int() })
          .wait("Start", { at: "school", until: ({ params }) => params.start }),
      Cancel: (b) =>
        b.broadcast("Cancel", {
          // @allow AURA1329
          by: "pupil",
          schema: z.string(),
          interrupts: true,
        }),
    },
    { first: "school" },
  )
  .broadcast("End", { by: "school", schema: z.string(), payload: ({ Cancel }) => Cancel ?? "kept" })
  .returns("End");
