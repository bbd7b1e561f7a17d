import { randomUUID } from 'node:crypto';
import { pollUntilDefined } from '#test/support/processes.ts';
import type { SeededRandom } from '#test/support/seeded-random.ts';
import type { WalletUser } from './users.ts';
import { callUntil, callUntilAccepted, readBalance } from './wallet-api.ts';

/** One request of one coin. The validator should pay each id once, however often it is sent. */
interface Payment {
  readonly id: string;
  readonly kind: 'transfer' | 'offer';
}

interface Offers {
  readonly offers: readonly { readonly contract_id: string }[];
}

const POLL_MS = 500;
const OFFER_LIFETIME_MS = 3_600_000;

/** Splice answers 409 if it already has the offer or the preapproval. */
const ACCEPTED_OR_KNOWN = [200, 409];

/** A client that pays one coin at a time, and repeats a request until the validator has accepted it or knows it. */
export class PaymentClient {
  readonly #payments: Payment[] = [];
  #earlierSecondPayments = 0;
  readonly #payer: WalletUser;
  readonly payee: WalletUser;

  constructor(payer: WalletUser, payee: WalletUser) {
    this.#payer = payer;
    this.payee = payee;
  }

  /** The payee has no other income, so this is their balance if each id was paid once. */
  get count(): number {
    return this.#payments.length + this.#earlierSecondPayments;
  }

  /** Keeps the second payments of earlier rounds from failing this one. */
  async forgetSecondPayments(): Promise<void> {
    this.#earlierSecondPayments += Math.max(0, (await readBalance(this.payee.name)) - this.count);
  }

  /** Lets the payee receive transfers without accepting each. */
  async preapprove(): Promise<void> {
    await callUntil(ACCEPTED_OR_KNOWN, this.payee.name, 'v0/wallet/transfer-preapproval', {});
  }

  async pay(kind: Payment['kind']): Promise<void> {
    const payment = { id: randomUUID(), kind };
    this.#payments.push(payment);
    await this.#send(payment);
    if (kind === 'offer') await this.#settleOffer(payment);
  }

  payAtRandom(random: SeededRandom): Promise<void> {
    return this.pay(random.below(3) === 0 ? 'offer' : 'transfer');
  }

  /** Sends the last requests again, as a client does that has lost its answers. The payee accepts any new offer. */
  async repeatLast(count: number): Promise<void> {
    for (const payment of this.#payments.slice(-count)) {
      const isAccepted = (await this.#send(payment)) === 200;
      if (isAccepted && payment.kind === 'offer') await this.#settleOffer(payment);
    }
  }

  async #send({ id, kind }: Payment): Promise<number> {
    const common = { receiver_party_id: this.payee.party, amount: '1', description: id };
    const expiresAt = (Date.now() + OFFER_LIFETIME_MS) * 1000;
    const [path, body] =
      kind === 'transfer'
        ? ['v0/wallet/transfer-preapproval/send', { ...common, deduplication_id: id }]
        : ['v0/wallet/transfer-offers', { ...common, tracking_id: id, expires_at: expiresAt }];
    // A repeated transfer gets 200 again. Its 409 means that the wallet has tried to spend a spent coin.
    const finalStatuses = kind === 'transfer' ? [200] : ACCEPTED_OR_KNOWN;
    return (await callUntil(finalStatuses, this.#payer.name, path, body)).status;
  }

  /** The payee accepts the offer, and the payer's wallet then pays it. */
  async #settleOffer({ id }: Payment): Promise<void> {
    const acceptAndLook = async () => {
      const { offers } = await callUntilAccepted<Offers>(this.payee.name, 'v0/wallet/transfer-offers');
      for (const { contract_id: offer } of offers)
        await callUntil([200, 404], this.payee.name, `v0/wallet/transfer-offers/${offer}/accept`, {});

      const path = `v0/wallet/transfer-offers/${id}/status`;
      const { status } = await callUntilAccepted<{ status: string }>(this.#payer.name, path, {});
      return status === 'completed' || undefined;
    };
    await pollUntilDefined(acceptAndLook, `the payment of the offer ${id}`, POLL_MS);
  }
}
