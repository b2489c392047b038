/** Codes that the command line prints, as users paste them back. */
import { expect, it } from "vitest";
import { fromPastedCode, toBase64Url } from "../../cli/device/command.ts";
import { replayCode } from "../../cli/flags/parsers.ts";

const bytes = new Uint8Array(40).fill(251);

it.each(["‹CODE›", "Ticket: CODE", "> Ciphertext: „CODE“."])("reads bytes pasted as %s", (form) => {
  expect(fromPastedCode(form.replace("CODE", toBase64Url(bytes)))).toEqual(bytes);
});

it.each(["“told.a-b_c”", "‹told.a-\n> b_c›."])("reads the replay code %j", (pasted) => {
  expect(replayCode(pasted)).toBe("told.a-b_c");
});
