import { run as deliverMember } from '../../../lambdas/deliver-member/run.ts';
import { run as listMembers } from '../../../lambdas/list-members/run.ts';
import type { Dimension } from '../../../src/core/alarms/gauges.ts';
import { type Member, type MemberAction, MemberId } from '../../../src/core/members/members.ts';
import type { Gauges } from '../../../src/core/ports.ts';
import { updateMember } from '../../../src/vault/members/members.ts';
import { createDeliveryFixture } from './delivery-fixture.ts';
import { unprovenSigner } from './toy-deliveries.ts';

/** Looks and turns as on AWS, over stores in memory. */
export function createDeployedDelivery() {
  const fixture = createDeliveryFixture();
  const gauges: Record<string, number> = {};
  const journal = { note: () => {}, failure: () => {} };
  const busy = new Set<string>();
  /** Members that a machine delivers to, and not what is deployed. */
  const elsewhere = new Set<string>();
  const serves = ({ member }: Pick<Member, 'member'>) => !elsewhere.has(member);
  const ports = { ...fixture.registry, journal, network: fixture.registry.network, serves };
  const set: Gauges['set'] = (name, value, of) => {
    const { member } = of as Readonly<Partial<Record<Dimension, string>>>;
    gauges[member === undefined ? name : `${name} ${member}`] = value;
  };
  /** `meanwhile`: what happens before it is asked again who is at work. */
  const look = (meanwhile = async (): Promise<void> => {}, concurrency = 1000) =>
    listMembers(
      {},
      {
        ...ports,
        gauges: { set },
        listBusyMembers: async () => new Set(busy),
        wait: meanwhile,
        fetchConcurrencyLimit: async () => concurrency,
      },
    );
  /** As a member does by the API: in the registry it stands by another name than what a delivery writes. */
  const asked = async (member: string, act: MemberAction) =>
    void (await updateMember({ ...fixture.registry, by: 'the member' }, member, act));
  const turn = (member: string, milliseconds = 60_000) =>
    deliverMember(
      { member: MemberId.parse(member) },
      {
        ...ports,
        signer: unprovenSigner,
        timeBudgetMs: milliseconds,
        openDestination: ({ member: id }) => fixture.storeOf(id),
      },
    );
  return { ...fixture, look, turn, asked, gauges, busy, elsewhere };
}
