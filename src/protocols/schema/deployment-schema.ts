import * as z from 'zod';
import { REGION_NAME } from '#core/aws/partitions.ts';
import { MAX_BLOCKED_NAME_LENGTH } from '#core/restore/start-block.ts';
import { ProbePlacement } from './node-fields.ts';
import { defineExactlyOneSchema } from './values.ts';

const startAndStop = {
  start: z.string().min(1).describe('Shell command that starts it in the background'),
  stop: z.string().min(1).describe('Shell command that stops it, and succeeds if it is stopped already'),
};

const EcsName = z.string().regex(/^[\w-]{1,255}$/, { error: 'write the name that ECS shows, not an ARN' });

const defineKubernetesName = (pattern: RegExp, example: string) =>
  z
    .string()
    .max(MAX_BLOCKED_NAME_LENGTH, { error: `write at most ${MAX_BLOCKED_NAME_LENGTH} characters` })
    .regex(pattern, { error: `write only the name, such as ${example}` });

export const NamespaceName = defineKubernetesName(/^[a-z0-9](?:[-a-z0-9]*[a-z0-9])?$/, 'validator');
export const DeploymentName = defineKubernetesName(/^[a-z0-9](?:[-.a-z0-9]*[a-z0-9])?$/, 'participant');
export const WorkloadName = defineKubernetesName(
  /^(?:statefulset\/)?[a-z0-9](?:[-.a-z0-9]*[a-z0-9])?$/,
  'participant, or statefulset/NAME',
);

const replicasIgnored = z
  .boolean()
  .optional()
  .describe('Declares that Argo CD or Flux ignores their replicas, so that no start block is needed');

/** How the node is deployed. `restore run` stops and starts it this way. */
export const Deployment = defineExactlyOneSchema({
  compose: z.strictObject({
    dir: z.string().describe('Folder with start.sh and stop.sh'),
    postgresService: z.string().default('postgres-splice'),
    start: z.string().default('./start.sh').describe('Command that starts the node, with its arguments'),
    stop: z.string().default('./stop.sh'),
    files: z
      .array(z.string().min(1))
      .min(1)
      .optional()
      .describe('Its compose files. Default: those that `start` names'),
    project: z.string().min(1).optional().describe('Its project name. Default: the one that `start` names'),
  }),
  kubernetes: z.strictObject({
    namespace: z.string(),
    deployments: z
      .array(z.string())
      .min(1)
      .describe(
        'Deployments to scale to 0 before a restore, and to 1 after it. For a StatefulSet, write `statefulset/NAME`',
      ),
    context: z.string().optional(),
    replicasIgnored,
    postgres: z
      .array(z.string())
      .min(1)
      .optional()
      .describe('StatefulSets of its PostgreSQL, with one pod each. Stopped while their volumes are replaced'),
  }),
  eks: z.strictObject({
    cluster: z
      .string()
      .regex(/^[0-9A-Za-z][\w-]{0,99}$/, { error: 'write the name that EKS shows, not an ARN' })
      .describe('In the account and Region of the stack'),
    namespace: NamespaceName,
    deployments: z
      .array(WorkloadName)
      .min(1)
      .max(16)
      .describe(
        'Deployments to stop before a restore, and to start after it. For a StatefulSet, write `statefulset/NAME`',
      ),
    apps: z.array(WorkloadName).max(16).optional().describe('Deployments of its apps, which start after the others'),
    replicasIgnored,
    subnets: ProbePlacement.shape.subnets
      .optional()
      .describe('Private subnets that reach the cluster’s endpoint and the EKS API. Default: those of `probe`'),
    securityGroups: ProbePlacement.shape.securityGroups
      .optional()
      .describe('Security groups from which the cluster accepts HTTPS. Default: those of `probe`'),
  }),
  ecs: z.strictObject({
    cluster: EcsName,
    services: z.array(EcsName).min(1).describe('Services to scale to 0 before a restore, and back after it'),
    apps: z.array(EcsName).min(1).optional().describe('Services of its apps, which start after the others'),
    region: z
      .string()
      .regex(REGION_NAME, { error: 'write a Region, such as eu-central-1' })
      .optional()
      .describe('Default: aws.region, or else that of your AWS profile'),
  }),
  systemd: z.strictObject({
    units: z.array(z.string().min(1)).min(1).describe('The units of the node and its apps'),
    postgres: z.string().min(1).optional().describe('The unit of its PostgreSQL'),
    user: z.boolean().optional().describe('They are this user’s units'),
    sudo: z.boolean().optional().describe('true: call systemctl by sudo. false: a polkit rule allows these units'),
    holdDir: z
      .string()
      .min(1)
      .optional()
      .describe('Folder for the files that keep the units from starting during a recovery'),
  }),
  commands: z.strictObject({
    ...startAndStop,
    dir: z.string().default('.').describe('Folder in which the commands run'),
    postgres: z.strictObject(startAndStop).optional().describe('The same for its PostgreSQL'),
  }),
});
