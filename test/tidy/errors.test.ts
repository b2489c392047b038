/** The checks of errors find each bad example and leave the good ones alone. */
import { expect, it } from "vitest";
import { abortsWithoutReason, branchesOnText } from "./errors.ts";
import { parseSources } from "./source.ts";

const sourcesOf = (text: string) => parseSources(new Map([["runtime/a.ts", text]]));

it.each([
  ['error.what.includes("too few");', 1],
  ["error?.message.endsWith(OWN_COPY);", 1],
  ["/sealing key/.test(error.what);", 1],
  ['error.todo === "Try again";', 1],
  ['error.message.toLowerCase().startsWith("x");', 1],
  ['String(error).match("x");', 1],
  ['const { what: text } = error; text.includes("x");', 1],
  ['const text = error.message; text.indexOf("x");', 1],
  ['record.reason.startsWith("Timeout");', 1],
  ["switch (error.message) {}", 1],
  ['error.reason === "Timeout";', 0],
  ["error.message === undefined;", 0],
  ['`failed: ${error.message.replace(/\\.$/, "")}`;', 0],
])("branching on text: %s", (text, count) => {
  expect(sourcesOf(text).flatMap(branchesOnText)).toHaveLength(count);
});

it.each([
  ['failed({ code: "Aborted", what });', 1],
  ['new ProtocolError({ code: late ? "Timeout" : "Aborted" });', 1],
  ["const { code } = error; new ProtocolError({ code, what });", 1],
  ["new ProtocolError({ code: frame.code });", 1],
  ['(code: "Timeout" | "Aborted") => new ProtocolError({ code });', 1],
  ["(code: ProtocolErrorCode) => new ProtocolError({ code });", 1],
  ['(code: Exclude<ProtocolErrorCode, "Aborted">) => new ProtocolError({ code });', 0],
  ['(code: "Timeout" | "Storage") => new ProtocolError({ code });', 0],
  ['new ProtocolError({ code: "Aborted", reason });', 0],
  ['new ProtocolError({ code: "Storage" });', 0],
])("a missing reason: %s", (text, count) => {
  expect(sourcesOf(text).flatMap(abortsWithoutReason)).toHaveLength(count);
});
