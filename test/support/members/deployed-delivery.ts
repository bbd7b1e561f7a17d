import type { Dimension } from '#core/alarms/gauges.ts';
import type { Message } from '#core/checks/messages.ts';
import { type Member, type MemberAction, MemberId } from '#core/members/members.ts';
import type { Gauges } from '#core/ports.ts';
import { run as deliverMember } from '#lambdas/deliver-member/run.ts';
import { run as listMembers } from '#lambdas/list-members/run.ts';
import { createMessenger } from '#lambdas/shared/messenger.ts';
import { updateMember } from '#vault/members/members.ts';
import { createDeliveryFixture } from './delivery-fixture.ts';
import { sharedToySigner } from './toy-deliveries.ts';

/** Runs the delivery Lambdas' steps over in-memory stores: `look` lists the members behind, `turn` delivers to one. */
export function createDeployedDelivery() {
  const fixture = createDeliveryFixture();
  const gauges: Record<string, number> = {};
  const journal = { note: () => {}, failure: () => {} };
  const busy = new Set<string>();
  /** Members that a self-hosted machine delivers to, instead of AWS. */
  const elsewhere = new Set<string>();
  const serves = ({ member }: Pick<Member, 'member'>) => !elsewhere.has(member);
  const ports = { ...fixture.registry, journal, network: fixture.registry.network, serves };
  const set: Gauges['set'] = (name, value, of) => {
    const { member } = of as Readonly<Partial<Record<Dimension, string>>>;
    gauges[member === undefined ? name : `${name} ${member}`] = value;
  };
  const messages: Message[] = [];
  const topic = { publish: async (message: Message) => void messages.push(message), listSubscriptions: async () => [] };
  /** `meanwhile` runs during the wait before the busy members are listed again. */
  const look = (meanwhile = async (): Promise<void> => {}, concurrency = 1000) =>
    listMembers(
      {},
      {
        ...ports,
        gauges: { set },
        listBusyMembers: async () => new Set(busy),
        wait: meanwhile,
        messenger: createMessenger({ ...ports, topic }),
        stack: 'Ledger',
        fetchConcurrencyLimit: async () => concurrency,
      },
    );
  /** Updates the registry as a member does through the API: under its own name, not the delivery's. */
  const asked = async (member: string, act: MemberAction) =>
    void (await updateMember({ ...fixture.registry, by: 'the member' }, member, act));
  const turn = (member: string, milliseconds = 60_000) =>
    deliverMember(
      { member: MemberId.parse(member) },
      {
        ...ports,
        gauges: { set },
        signer: sharedToySigner,
        timeBudgetMs: milliseconds,
        openDestination: ({ member: id }) => fixture.storeOf(id),
      },
    );
  return { ...fixture, look, turn, asked, gauges, busy, elsewhere, topic, messages };
}
