import { expect, it } from "vitest";
import { invitationCode, readInvitationCode } from "../../../agent/network/invitation-code.ts";
import { readAddress } from "../../../agent/network/pasted.ts";
import { webSocketUrl } from "../../../agent/network/listen.ts";

const token = "0123456789abcdef".repeat(2);
const url = `ws://[::1]:4711/${token}`;
const place = { url, roomKey: new Uint8Array(32).fill(251) };
const code = invitationCode(place);

it.each([
  " AB\r\n",
  '"AB"',
  "'AB'.",
  "“AB”",
  "<AB>",
  "`AB`",
  "AB.",
  "\uFEFFA\u200BB\u00A0",
  "A\r\n   B",
  "A\n> B",
  "A\\\nB",
])("reads a URL and a code pasted as %j", (form) => {
  const paste = (text: string): string =>
    form.replaceAll(/[AB]/g, (half) => (half === "A" ? text.slice(0, 20) : text.slice(20)));
  expect(readAddress(paste(url), {})).toBe(url);
  expect(readInvitationCode(paste(code))).toEqual(place);
});

it.each([
  "",
  `localhost:4711/${token}`,
  `http://localhost/${token}`,
  `ws://::1:4711/${token}`,
  `ws://localhost:0/${token}`,
  `${url}#x`,
  `${url} (laptop)`,
  `${url}…`,
  `${url}\n${url}`,
])("refuses the URL %j without showing its token", (pasted) => {
  expect(() => readAddress(pasted, {})).toThrow(new RegExp(`^invalid relay URL(?!.*${token})`));
});

it("finds the code in a pasted command, and refuses a part of one", () => {
  expect(readInvitationCode(`On the new device: npx aura device join <its name> ${code}`)).toEqual(
    place,
  );
  for (const pasted of ["", code.slice(0, -4), code.slice(4), url])
    expect(() => readInvitationCode(pasted)).toThrow(/invalid or incomplete/);
});

it.each(["::1", "[::1]", "::1%lo"])("prints the host %s in brackets", (host) => {
  expect(webSocketUrl(host, 1)).toBe("ws://[::1]:1");
});
