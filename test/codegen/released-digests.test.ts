/** Digests that deployed devices hold. If one of these changes, devices on different releases stop sharing sessions. */
import { readFileSync, readdirSync } from "node:fs";
import { afterAll, expect, it } from "vitest";
import { generate } from "../../codegen/index.ts";
import { rightSource, workbench } from "./workbench.ts";

const bench = workbench();
afterAll(() => bench.close());

it("built-in protocols keep their released digests", () => {
  const folder = new URL("../../protocols/", import.meta.url);
  const digests = readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((path) => /generated.+\.ts$/.test(path))
    .map((path) =>
      /protocol: "(.+)"[^]*?digest: "(\w{8})/.exec(readFileSync(new URL(path, folder), "utf8")),
    )
    .flatMap((found) => (found === null ? [] : [[found[1], found[2]]]));
  expect(Object.fromEntries(digests)).toMatchObject({
    count: "cfd870a2",
    dkd: "8682481d",
    genesis: "eb888efd",
    "give-lock": "6e7218ad",
    link: "116c843f",
    "protected-resharing": "2bcc261b",
    recovery: "ada2e510",
    resharing: "f4f76327",
    rewrap: "4426d74c",
    signing: "52cd1ca5",
    "take-lock": "1cf12646",
  });
});

const parts = `import { text } from "aura-choreography/runtime/schema";
export const Ask = event("Ask", text(), "device");
const fee = 2;
export const count = ({ Answer }) => Answer.length + fee + "x";`;

function generated(text: string) {
  // The module lacks the other events, as it did when the legacy digest was recorded.
  bench.write("poll.ts", rightSource.replace('"./parts.ts";', "$& // @allow AURA1809"));
  bench.write("parts.ts", text);
  expect(generate({ cwd: bench.folder, files: ["poll.ts"] }).refused).toEqual([]);
  const script = bench.read("generated/poll.chair.ts");
  return {
    digest: /digest: "(\w+)/.exec(script)?.[1],
    legacy: /legacyDigest: "(\w+)/.exec(script)?.[1],
  };
}

it("a user's scripts carry the digest of format 1 until code changes that it cannot see", () => {
  const first = generated(parts);
  expect(first.legacy).toBe("baacb43d6cac5a8b7e7c68d4c1df851a0cae9f2188d32000e2260e7ce000899e");
  expect(generated(parts.replaceAll('"', "'"))).toEqual(first);
  expect(generated(parts.replace("fee = 2", "fee = 3")).legacy).toBeUndefined();
  expect(generated(parts.replace("fee = 2", "fee = 4")).legacy).toBeUndefined();
});
