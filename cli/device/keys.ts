/**
 * The `aura device` commands that manage and use the account's threshold keys. Each key has a name
 * (its *keyset*): `dkd` derives application keys, `sig` signs, and `link` computes secrets shared
 * with other accounts.
 */
import { isRecoveryKit, toHex } from "../../runtime/index.ts";
import { parseDuration, fromPastedCode, requireKey, toBase64Url } from "./command.ts";
import type { CommandContext, Commands } from "./command.ts";

/**
 * Returns the commands that decide who holds shares of a key: the account's devices, or its
 * guardians (friends who can recover it).
 */
export function sharingCommands({ home, print }: CommandContext): Commands {
  const memberIds = (kind: string): readonly string[] =>
    home.constitution.members
      .filter((member) => member.kind === kind && !isRecoveryKit(member))
      .map(({ id }) => id);
  const keysets = (): readonly string[] => home.constitution.keys.map(({ keyset }) => keyset);
  return {
    share: {
      methods: ["makeKey", "reshare"],
      usage: "<threshold> [key]",
      summary:
        "generate or reshare a key among all devices: dkd (default) derives, sig signs statements, and other names are for sign-bytes",
      run: async ({ words: [threshold, keyset = "dkd"], signal }) => {
        const sharing = { members: memberIds("device"), threshold: Number(threshold), signal };
        await (keysets().includes(keyset)
          ? home.reshare(keyset, sharing)
          : home.makeKey(keyset, sharing));
        print(
          `Any ${threshold} of ${sharing.members.join(", ")} can use the ${keyset} key together.`,
        );
      },
    },
    replace: {
      methods: ["replaceKey"],
      usage: "<key>",
      summary: "replace a stolen key; keys derived from it cannot be derived again",
      run: async ({ words: [keyset = ""], signal }) => {
        requireKey(home, keyset);
        await home.replaceKey(keyset, { signal });
        print(`The account has a new ${keyset} key.`);
      },
    },
    entrust: {
      usage: "<threshold>",
      summary: "let this many guardians recover the account, its data and all its keys",
      run: async ({ words, signal }) => {
        const members = memberIds("guardian");
        const threshold = Number(words[0]);
        if (members.length < threshold)
          return print(
            `The account has ${members.length} guardians. Type invite guardian, and have a friend join.`,
          );
        await home.entrust(keysets(), { members, threshold, signal });
        if (home.constitution.guardians) await home.entrust([], { members, threshold, signal });
        print(`Any ${threshold} of ${members.join(", ")} can recover the account.`);
      },
    },
  };
}

export function keyCommands({ home, print, warn }: CommandContext): Commands {
  return {
    derive: {
      usage: "<application> <context>",
      summary: "derive an application key with the online devices, and show its public key",
      run: async ({ words: [application = "", ...rest], signal }) => {
        const context = rest.join(" ");
        for (const [name, value] of Object.entries({ application, context }))
          if (value !== value.normalize("NFC"))
            warn(
              `Warning: the ${name} is not in Unicode NFC. It is used as typed, so text that looks the same may give another key.`,
            );
        requireKey(home, "dkd");
        const { publicKey } = await home.derive({ application, context }, { signal });
        print(`${application} ${context}: ${toHex(publicKey)}`);
      },
    },
    sign: {
      usage: "<purpose> <text>",
      summary: "sign a statement with the account's sig key",
      run: async ({ words: [purpose = "", ...text], signal }) => {
        requireKey(home, "sig");
        const message = new TextEncoder().encode(text.join(" "));
        const signed = await home.sign({ purpose, message, until: "1d" }, { signal });
        print(`${toHex(signed.signature)} by the account's key ${toHex(signed.publicKey)}`);
        print(
          `Signed for account ${signed.statement.account}, valid until ${signed.statement.until}.`,
        );
      },
    },
    encrypt: {
      usage: "<text>",
      summary: "encrypt text for all devices of the account",
      run: async ({ text, signal }) =>
        print(
          `Ciphertext: ${toBase64Url(await home.encrypt(new TextEncoder().encode(text), { signal }))}`,
        ),
    },
    decrypt: {
      usage: "<ciphertext>",
      summary: "decrypt the output of encrypt",
      run: async ({ text, signal }) =>
        print(
          `Plaintext: ${new TextDecoder().decode(await home.decrypt(fromPastedCode(text), { signal }))}`,
        ),
    },
  };
}

/**
 * Returns the commands by which two accounts exchange offers and compute a shared secret. This
 * side's latest offer is kept only in memory.
 */
export function linkCommands({ home, print }: CommandContext): Commands {
  let own: Uint8Array | undefined;
  return {
    offer: {
      methods: ["offerLink"],
      usage: "[lifetime]",
      summary:
        "offer to link with another account, for a lifetime such as 1h (default: 1d); needs the link and sig keys",
      run: async ({ words: [lifetime = "1d"], signal }) => {
        const until = parseDuration("lifetime", lifetime);
        for (const keyset of ["link", "sig"]) requireKey(home, keyset);
        const { offer, publicKey } = await home.offerLink({ until, signal });
        own = offer;
        print(
          `On the other account, type offer and then: link ${toBase64Url(publicKey)} ${toBase64Url(offer)}`,
        );
      },
    },
    link: {
      usage: "<key> <offer>",
      summary: "compute a secret shared with the account that made the offer",
      run: async ({ words: [key = "", ...offer], signal }) => {
        if (own === undefined)
          return print("Type offer first, and send its output to the other account.");
        const link = await home.link(
          { own, publicKey: fromPastedCode(key), offer: fromPastedCode(offer.join("")) },
          { signal },
        );
        print(
          `Linked with ${link.peer}. This side shows ${toHex(link.shown)}; the other must show ${toHex(link.expected)}.`,
        );
      },
    },
    links: {
      usage: "",
      summary: "list the linked accounts",
      run: async ({ signal }) => {
        const links = await home.links({ signal });
        if (links.length === 0) print("No linked accounts.");
        for (const { peer, publicKey } of links)
          print(`  ${peer}, ${publicKey ? `key ${toBase64Url(publicKey)}` : "key not recorded"}`);
      },
    },
  };
}
