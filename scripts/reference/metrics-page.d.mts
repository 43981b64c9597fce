export function metricsPage(): string;
