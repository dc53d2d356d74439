/**
 * Kubernetes sets environment variables for every service in a pod's namespace: a service named `torc` yields
 * `TORC_PORT=tcp://10.96.0.12:7379`, and `torc-metrics` yields `TORC_METRICS_PORT`. These are not Torc settings, and
 * the node may listen on a different port than the service.
 */

/**
 * Deletes the `TORC_*` environment variables that Kubernetes sets for services, so that they are not mistaken for
 * settings. Runs before every command.
 */
export function dropKubernetesServiceVars(environment: Record<string, string | undefined>): void {
  for (const [name, value = ''] of Object.entries(environment)) {
    if (name.startsWith('TORC_') && /^(tcp|udp|sctp):\/\//.test(value)) delete environment[name];
  }
}
