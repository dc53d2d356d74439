/**
 * The flags of Node.js for a process that runs simulations. They enlarge V8's young generation, which is faster because
 * a simulation allocates mostly short-lived objects.
 */
export const SIMULATION_FLAGS: readonly string[] = ['--min-semi-space-size=32'];
