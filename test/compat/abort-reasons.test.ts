/** Abort records between this release and formats 1 and 2. The sentences and patterns are those of the releases. */
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { ProtocolErrorCode, ProtocolErrorReason } from "../../dsl/errors/errors.ts";
import { REASONS } from "../../dsl/errors/reasons.ts";
import { abortsShowNoVeto } from "../../runtime/session/role/abort-reasons.ts";
import { abortPayload, fits } from "../../runtime/schema.ts";
import { abortRecord, readAbort } from "../../runtime/session/role/abort-record.ts";
import { Cancellation, cancelled } from "../../runtime/session/run/cancel.ts";

/** As a released device passes an abort on: format 1 says "given up". */
function passedOn(record: string, verb: string): string {
  const quoted = JSON.stringify(record);
  return `Aborted: the session was ${verb} by bob, for the reason ${quoted}`.slice(0, 200);
}

function written(code: ProtocolErrorCode, reason: ProtocolErrorReason, what: string): string {
  return abortRecord(new ProtocolError({ code, reason, what, todo: "" }), []).reason;
}

const left = (given: unknown): string => abortRecord(cancelled(given, {}), []).reason;
const CANCELLED = "Aborted: this device cancelled its part";
const NO_VERSION = "Outdated: it does not have this version of the protocol";
const NO_KEY = "Outdated: the session names a sealing key that bob does not have: it was";

describe("a released device's record", () => {
  const records: readonly (readonly [string, ProtocolErrorReason, string?])[] = [
    [CANCELLED, "Cancelled"],
    [`${CANCELLED}: Timeout: x`, "Cancelled", "Timeout: x"],
    [`${CANCELLED}: [reason=ServerFull]`, "Cancelled", "[reason=ServerFull]"],
    [`${CANCELLED}: a "sealing key"\n`, "Cancelled", 'a "sealing key" '],
    [`${CANCELLED}: it declined the invitation`, "Declined"],
    [`${CANCELLED}: its handler failed`, "Declined", "its handler failed"],
    [NO_VERSION, "Declined"],
    [`${NO_VERSION}: too old`, "Declined", "too old"],
    ["Rejected: this device does not approve of the derivation (it says no)", "Declined"],
    ["Aborted: the lock was not granted", "AbortStep", "the lock was not granted"],
    [`Aborted: the session was vetoed by bob, dave, for the reason "${CANCELLED}"`, "Vetoed"],
    ["Timeout: 0 of 2 events arrived by epoch 10; not heard from: bob", "Timeout"],
    ["Timeout: the session expired at epoch 7", "Expired"],
    ["Timeout: the session ran out of time at epoch 7", "Expired"],
    ["ActionFailed: an action of the protocol threw", "ActionFailed"],
    ["Rejected: the event of alice was refused", "Rejected"],
    [`${NO_KEY} used up, or never its own`, "StaleKey"],
    [`${NO_KEY} already used, or belongs to another device`, "StaleKey"],
    ["Timeout: the sealing key that the session names for bob is not here", "StaleKey"],
    ["Outdated: the session is for other members than the account has", "Outdated"],
    ["Aborted: only 1 of 3 devices can still contribute, and 2 are needed", "NoQuorum"],
    ["Aborted: what bob wrote does not count", "NoQuorum"],
    ["Aborted: a pin of 'Vote' needs 2 contributions, and only 1 counted", "NoQuorum"],
    ["Aborted: the next attempt is made without this device", "Failed"],
    ["Aborted: this device has already recorded the end of its role", "Failed"],
    ["Aborted: this device has written before that its role has ended", "Failed"],
    ["Storage: the disk is full", "Failed"],
  ];
  it.each(records.map(([sentence, reason, detail]) => ({ sentence, reason, detail })))(
    "$sentence is $reason, also when passed on",
    ({ sentence, reason, detail }) => {
      for (const record of [
        sentence,
        passedOn(sentence, "aborted"),
        passedOn(sentence, "given up"),
      ])
        expect(readAbort(record)).toMatchObject({
          reason,
          detail,
          sentence: record.replace("\n", " "),
        });
    },
  );

  it("keeps its reason when it is cut off inside a quotation", () => {
    for (let length = 0; length < 6; length += 1) {
      const record = `${CANCELLED}: ${"x".repeat(length)}${"\u0001".repeat(150)}`;
      expect(readAbort(passedOn(passedOn(record, "aborted"), "given up")).reason).toBe("Cancelled");
    }
  });
});

describe("this release's record", () => {
  const pieces = fc.constantFrom(
    CANCELLED.slice(9),
    "the session was aborted by ",
    " [reason=Vetoed]",
    ": ",
    '"',
    "it declined the invitation",
    "Timeout: x",
    "sealing key",
  );
  const text = fc
    .array(fc.oneof(pieces, fc.string({ unit: "binary", size: "medium" })), { maxLength: 5 })
    .map((parts) => parts.join(""));
  const reasons = fc.constantFrom(...REASONS.filter((reason) => reason !== "Paused"));
  const codes = fc.constantFrom("Aborted", "Timeout", "Outdated", "Rejected", "Storage");

  it("keeps its reason whatever its wording, and fits the released schema", () => {
    const check = fc.property(codes, reasons, text, (code, reason, what) => {
      const record = written(code, reason, what);
      expect(readAbort(record)).toMatchObject({ code, reason });
      expect(record.startsWith(`${code}: `)).toBe(true);
      expect(fits(abortPayload, { reason: record, blamed: [] })).toBe(true);
    });
    fc.assert(check, { numRuns: 2000 });
  });

  it("lets no user's text pass for another reason", () => {
    const check = fc.property(text, (given) => {
      const records = [left(given), left(new Cancellation("Declined", given))];
      for (const each of [records, records.map((record) => passedOn(record, "aborted"))])
        expect(each.map((record) => readAbort(record).reason)).toEqual(["Cancelled", "Declined"]);
    });
    fc.assert(check, { numRuns: 1000 });
  });

  it("keeps the start and the end that released devices match", () => {
    const approval = "it accepts the event and has no key share";
    const declined = left(new Cancellation("Declined", approval));
    expect(declined).toBe(`${CANCELLED} [reason=Declined]: ${approval}`);
    const reaction = written("Aborted", "Conflict", "the session was aborted by bob");
    expect(abortsShowNoVeto([reaction], [declined, left(new Cancellation("Conflict", "x"))])).toBe(
      true,
    );
    expect(abortsShowNoVeto([reaction], [left(new Cancellation("Vetoed", "x"))])).toBe(false);
  });

  it.each(["Aborted: [reason=Newer] x", "Aborted: [reason=Paused] x", "Paused: x", ""])(
    "%j is Failed",
    (record) => expect(readAbort(record).reason).toBe("Failed"),
  );
});
