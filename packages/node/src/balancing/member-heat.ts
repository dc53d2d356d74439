/** The parts of a member that deal with load. They rest until a server begins them. */
import { HeatBalancer, type HeatBalancerParts } from './heat-balancer.ts';
import { type LoadSource, LoadSurvey } from './load-survey.ts';

export class MemberHeat {
  readonly survey: LoadSurvey;
  readonly steering: HeatBalancer;

  constructor(parts: Omit<HeatBalancerParts, 'survey'>) {
    this.survey = new LoadSurvey(parts);
    this.steering = new HeatBalancer({ ...parts, survey: this.survey });
  }

  begin(source: LoadSource): void {
    this.survey.source = source;
    this.steering.begin();
  }

  close(): void {
    this.steering.close();
    this.survey.source?.loop.close();
  }
}
