/** A join in a real folder, whose lock the cancelled join before it still holds. */
import { expect, it, onTestFinished } from "vitest";
import {
  Home,
  createAccount,
  joinAccount,
  needsPassphrase,
} from "../../../../hosts/device/index.ts";
import { startRelay } from "../../../../hosts/relay/server.ts";
import { temporaryFolder } from "../../relay/harness.ts";

it("a join that starts just after another was cancelled may drop its passphrase", async () => {
  const relay = await startRelay({ host: "127.0.0.1", port: 0, folder: temporaryFolder() });
  onTestFinished(() => relay.close());
  const [phoneFolder, folder] = [temporaryFolder(), temporaryFolder()];
  await createAccount({ folder: phoneFolder }, "phone", relay.url);
  const policy = { change: () => true };
  const phone = await Home.open({ folder: phoneFolder, policy, onError: () => undefined });
  onTestFinished(() => phone.close());
  const [first, second] = [await phone.invite(), await phone.invite()];
  const cancel = new AbortController();
  let retry: Promise<void> | undefined;
  const onFingerprint = (): void =>
    void setImmediate(() => {
      cancel.abort();
      retry = joinAccount({ folder }, "laptop", second.code);
    });
  const options = { folder, passphrase: "first", signal: cancel.signal, onFingerprint };
  await expect(joinAccount(options, "laptop", first.code)).rejects.toThrow("cancelled");
  await retry;
  expect(await needsPassphrase({ folder })).toBe(false);
  expect(phone.constitution.members).toHaveLength(2);
});
