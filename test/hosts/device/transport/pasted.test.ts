import { expect, it } from "vitest";
import {
  invitationCode,
  readInvitationCode,
} from "../../../../hosts/device/network/invitation-code.ts";
import { readAddress } from "../../../../hosts/device/transport/pasted.ts";
import { contact, readCard } from "../../../../hosts/device/index.ts";
import { webSocketUrl } from "../../../../hosts/wire/address.ts";
import { identity } from "../contacts/contact-party.ts";

const token = "0123456789abcdef".repeat(2);
const url = `ws://[::1]:4711/${token}`;
const place = { url, channelKey: new Uint8Array(32).fill(251) };
const code = invitationCode(place);

it.each([
  " AB\r\n",
  '"AB"',
  "'AB'.",
  "“AB”",
  "‚AB‘",
  "‹AB›",
  "「AB」",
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

const messages = [
  "‘AB’",
  "„AB“",
  "«\u202FAB\u202F»",
  "**AB**",
  "_AB_",
  "__AB__",
  "AB-- Eve",
  "Here:<br>A<br />B<br>",
  String.raw`"A\r\nB\n"`,
  "<div>A</div><div>B</div>",
  "A<wbr>B",
  "A<br>&gt; B",
  String.raw`"A\n\tB"`,
  "Here%20A%0d%0aB",
  "│ A │\n│ B │",
  "Here it is: AB",
  "AB\n\nBest wishes\n-- \nEve",
  "Use AB and tell me when it works",
  "這是AB。",
  "On Monday, Eve wrote:\r\n> > Here: A\r\n> > B\r\n> > Thanks",
  "| Here: A\n| B\n| Thanks",
  "Here: A=\r\nB=20",
  "Once more: AB\n\n> AB",
];
const [ann, eve] = [(await identity("ann")).card.card, (await identity("eve")).card.card];

it.each(messages)("finds a card and a code in the message %j", (form) => {
  for (const cut of [5, 30]) {
    const paste = (text: string): string =>
      form.replaceAll(/A|B(?!e)/g, (half) => (half === "A" ? text.slice(0, cut) : text.slice(cut)));
    expect(contact(paste(ann))).toBe(ann);
    expect(readInvitationCode(paste(code))).toEqual(place);
  }
});

it("finds a card beside a mention of its prefix, and with Markdown's escapes", () => {
  expect(readCard(`Paste the aura-card: line into the form. ${ann}`).name).toBe("ann");
  expect(contact(`Here: ${ann.replaceAll(/[_-]/g, "\\$&")}`)).toBe(ann);
});

it("refuses a message with two cards or two codes, even if one is cut off", () => {
  for (const other of [eve, eve.slice(0, 500)])
    expect(() => contact(`Mine: ${other}\n> Mine: ${ann}`)).toThrow(/more than one card/);
  const another = invitationCode({ url, channelKey: new Uint8Array(32) });
  for (const other of [another, another.slice(0, -9)])
    expect(() => readInvitationCode(`${other}, not ${code}`)).toThrow(/more than one invitation/);
});

it("reads a text that begins with a card and a punctuation mark as that card", () => {
  expect(contact(`${ann}.\n> ${eve}`)).toBe(ann);
});

it("refuses an altered card in a message", () => {
  const changed = ann.slice(0, 900) + (ann[900] === "x" ? "y" : "x") + ann.slice(901);
  for (const card of [changed, ann.slice(0, -4), `${ann}AAAA`])
    expect(() => contact(`My card: ${card} Best wishes`)).toThrow(/incomplete or altered/);
});

it.each(["::1", "[::1]", "::1%lo"])("prints the host %s in brackets", (host) => {
  expect(webSocketUrl(host, 1)).toBe("ws://[::1]:1");
});
