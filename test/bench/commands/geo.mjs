export const geoCases = [
  'GEOPOS <geo> member<element>',
  'GEOHASH <geo> member<element>',
  'GEODIST <geo> member<element> member<element+3> km',
  'GEOSEARCH <geo> FROMMEMBER member<element> BYRADIUS 3 km ASC WITHDIST',
  { name: 'geosearch-box', run: 'GEOSEARCH <geo> FROMLONLAT 13.2 52.03 BYBOX 6 6 km WITHCOORD' },
  {
    name: 'geosearch-polygon',
    run: 'GEOSEARCH <geo> BYPOLYGON 4 13.15 52 13.25 52 13.25 52.06 13.15 52.05',
    onlyIn: 'valkey',
  },
  'GEORADIUS <geo> 13.2 52.03 3 km',
  'GEORADIUS_RO <geo> 13.2 52.03 3 km',
  'GEORADIUSBYMEMBER <geo> member<element> 3 km',
  'GEORADIUSBYMEMBER_RO <geo> member<element> 3 km',
  'GEOSEARCHSTORE result:<key> <geo> FROMMEMBER member<element> BYRADIUS 3 km',
  { run: 'GEOADD <geo> 13.<element> 52.<element+3> new<n>', after: 'ZREM <geo> new<n>' },
];
