/** A step's `within` allows three epochs for silent signers, whatever the threshold. */
import { expect, it } from "vitest";
import { SilentVault, companyOf, order, pay, slow, values } from "./company.ts";
import { memoryMarks } from "../../../protocols/index.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";

it("17 of 18 devices sign an event three epochs after one goes silent", async () => {
  const nonces = new SilentVault({ marks: memoryMarks(), random: seededEntropy("silent") });
  const company = companyOf(18, 17, { bob: { nonces }, "member-18": { approve: slow } });
  expect(values(await pay(company).endings)).toEqual(company.names.map(() => order));
  expect(company.clock.epoch()).toBe(3);
});
