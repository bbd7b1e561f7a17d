/** False also if Step Functions does not know the execution: it has only just started, or ended over 90 days ago. */
export async function isExecutionRunning(arn: string): Promise<boolean> {
  const [, , , region = '', account = '', , machine = ''] = arn.split(':');
  const { createDeploymentExecutionsClient } = await import('../../../aws/executions.ts');
  const execution = await createDeploymentExecutionsClient({ account, region }, machine).describe(arn);
  return execution?.status === 'running';
}
