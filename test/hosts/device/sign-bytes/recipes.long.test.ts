/** Other programs verify what the manual's recipes sign with two of three devices. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { importJWK, jwtVerify } from "jose";
import { expect, it, onTestFinished } from "vitest";
import { claimsIn, publicJwk, signJwt } from "../../../../docs/guides/recipes/jwt.ts";
import { allowedSigner, signFile } from "../../../../docs/guides/recipes/ssh-signature.ts";
import { testWith } from "../../../tools.ts";
import { MESSAGE, withToken } from "./scene.ts";

it("jose verifies a JWT, whose claims the other signer has seen", async () => {
  const w = await withToken();
  const key = await importJWK(await w.run(publicJwk(w.home("tablet"), "token")), "EdDSA");
  await w.close("tablet");
  const shown: unknown[] = [];
  w.device("phone").policy = { signBytes: ({ message }) => shown.push(claimsIn(message)) > 0 };
  const claims = { sub: "zoë", exp: 2 ** 32 };
  const jwt = await w.run(signJwt(w.home("laptop"), "token", claims));
  expect((await jwtVerify(jwt, key)).payload).toEqual(claims);
  expect(shown).toEqual([JSON.stringify(claims)]);
  const forged = jwt.replace(/\..*\./, ".e30.");
  await expect(jwtVerify(forged, key)).rejects.toMatchObject({
    code: "ERR_JWS_SIGNATURE_VERIFICATION_FAILED",
  });
  for (const other of [MESSAGE, Buffer.from(jwt)]) expect(claimsIn(other)).toBeUndefined();
});

testWith("ssh-keygen")("ssh-keygen verifies the signature of a file", async () => {
  const w = await withToken();
  const cwd = mkdtempSync(join(tmpdir(), "aura-sshsig-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const signer = await w.run(allowedSigner(w.home("tablet"), "token", "ann@example.org"));
  writeFileSync(join(cwd, "allowed_signers"), signer);
  await w.close("tablet");
  const file = Buffer.alloc(200_000, "release");
  writeFileSync(join(cwd, "FILE.sig"), await w.run(signFile(w.home("laptop"), "token", file)));
  const args = "-Y verify -f allowed_signers -I ann@example.org -n file -s FILE.sig".split(" ");
  const check = (input: Uint8Array) =>
    spawnSync("ssh-keygen", args, { cwd, input, encoding: "utf8" });
  expect(check(file)).toMatchObject({
    status: 0,
    stdout: expect.stringContaining('Good "file" signature for ann@example.org'),
  });
  expect(check(file.subarray(1))).toMatchObject({
    status: 255,
    stderr: expect.stringContaining("incorrect signature"),
  });
});
