# The vocabulary of the catalogue and of its customers.
# things: a noun, its usual price range in whole euros, and what it may be made of.
shelves:
  - slug: kitchen
    name: Kitchen
    prefix: KIT
    hue: 18
    things:
      - {noun: chef's knife, euros: [39, 129], materials: [stainless steel, carbon steel]}
      - {noun: cutting board, euros: [19, 79], materials: [oiled beech, olive wood, bamboo]}
      - {noun: saucepan, euros: [29, 119], materials: [stainless steel, copper, enamelled steel]}
      - {noun: frying pan, euros: [25, 99], materials: [cast iron, carbon steel]}
      - {noun: salad bowl, euros: [15, 59], materials: [stoneware, olive wood, glass]}
      - {noun: coffee grinder, euros: [35, 149], materials: [walnut and steel, brushed aluminium]}
      - {noun: teapot, euros: [22, 69], materials: [cast iron, porcelain, glass]}
      - {noun: rolling pin, euros: [9, 29], materials: [beech, marble]}
    uses: [For everyday cooking., Outlasts its fashion., Easy to clean and hard to break.]
  - slug: lighting
    name: Lighting
    prefix: LUM
    hue: 48
    things:
      - {noun: desk lamp, euros: [35, 139], materials: [brushed brass, powder-coated steel, ash]}
      - {noun: pendant light, euros: [49, 199], materials: [hand-blown glass, linen, spun aluminium]}
      - {noun: floor lamp, euros: [79, 289], materials: [oak, brushed brass, black steel]}
      - {noun: reading light, euros: [19, 59], materials: [anodised aluminium, powder-coated steel]}
      - {noun: wall lamp, euros: [39, 129], materials: [porcelain, brushed brass]}
      - {noun: lantern, euros: [15, 65], materials: [galvanised steel, bamboo, glass]}
    uses: ["A warm, even light.", Dimmable without a flicker., For the corner you read in.]
  - slug: garden
    name: Garden
    prefix: JAR
    hue: 110
    things:
      - {noun: watering can, euros: [18, 59], materials: [galvanised steel, recycled plastic, copper]}
      - {noun: planter, euros: [12, 89], materials: [terracotta, larch, fibre cement]}
      - {noun: hand trowel, euros: [8, 29], materials: [forged steel, stainless steel]}
      - {noun: bird house, euros: [15, 49], materials: [larch, wood concrete]}
      - {noun: garden hose, euros: [24, 79], materials: [natural rubber, recycled vinyl]}
      - {noun: raised bed, euros: [59, 189], materials: [larch, corten steel]}
    uses: [Made for wet springs., Weathers well., "For balconies, too."]
  - slug: office
    name: Office
    prefix: BUR
    hue: 215
    things:
      - {noun: notebook, euros: [6, 24], materials: [recycled paper, linen-bound paper]}
      - {noun: fountain pen, euros: [19, 129], materials: [brushed steel, resin, walnut]}
      - {noun: desk organiser, euros: [15, 49], materials: [wool felt, walnut, powder-coated steel]}
      - {noun: monitor stand, euros: [35, 119], materials: [oak, anodised aluminium, bamboo]}
      - {noun: document tray, euros: [14, 39], materials: [recycled card, steel wire, oak]}
      - {noun: desk pad, euros: [19, 69], materials: [vegetable-tanned leather, wool felt, cork]}
    uses: [For a tidy desk., Keeps its shape., Room for what matters today.]
  - slug: audio
    name: Audio
    prefix: AUD
    hue: 265
    things:
      - {noun: headset, euros: [49, 299], materials: [matte aluminium, recycled plastic]}
      - {noun: bookshelf speaker, euros: [89, 449], materials: [oak veneer, bamboo, white lacquer]}
      - {noun: portable speaker, euros: [29, 179], materials: [woven fabric, matte aluminium]}
      - {noun: turntable, euros: [149, 499], materials: [walnut veneer, black acrylic]}
      - {noun: microphone, euros: [45, 249], materials: [die-cast zinc, brushed steel]}
    uses: [A clear middle and an honest bass., Tuned by ear., Repairable with one screwdriver.]
  - slug: outdoor
    name: Outdoor
    prefix: OUT
    hue: 150
    things:
      - {noun: rucksack, euros: [49, 189], materials: [ripstop nylon, waxed cotton]}
      - {noun: water bottle, euros: [12, 39], materials: [stainless steel, titanium]}
      - {noun: sleeping bag, euros: [69, 279], materials: [recycled polyester, responsible down]}
      - {noun: camping stove, euros: [29, 109], materials: [titanium, brass]}
      - {noun: head torch, euros: [19, 79], materials: [recycled plastic, anodised aluminium]}
      - {noun: rain jacket, euros: [59, 249], materials: [recycled polyester, waxed cotton]}
    uses: [Light enough to forget., Tested in the rain., For a weekend or a month.]
  - slug: toys
    name: Toys and games
    prefix: JEU
    hue: 335
    things:
      - {noun: set of building blocks, euros: [15, 69], materials: [maple, beech]}
      - {noun: toy train, euros: [19, 79], materials: [beech, maple]}
      - {noun: board game, euros: [18, 59], materials: [recycled card, wood and card]}
      - {noun: jigsaw puzzle, euros: [9, 35], materials: [recycled card, birch plywood]}
      - {noun: marble run, euros: [25, 89], materials: [beech, bamboo]}
      - {noun: kite, euros: [12, 45], materials: [ripstop nylon, cotton and ash]}
    uses: [From three years on., For rainy afternoons., Spare parts are in the box.]
  - slug: textiles
    name: Home textiles
    prefix: TEX
    hue: 190
    things:
      - {noun: bath towel, euros: [12, 45], materials: [organic cotton, waffled linen]}
      - {noun: throw, euros: [29, 119], materials: [lambswool, recycled cotton]}
      - {noun: cushion cover, euros: [9, 39], materials: [washed linen, velvet, organic cotton]}
      - {noun: duvet cover, euros: [39, 149], materials: [washed linen, cotton percale]}
      - {noun: tablecloth, euros: [19, 79], materials: [washed linen, hemp]}
      - {noun: apron, euros: [15, 49], materials: [hemp, organic cotton, denim]}
      - {noun: rug, euros: [59, 349], materials: [wool, jute, recycled cotton]}
    uses: [Softer with every wash., Woven in Portugal., In colours that stay.]
styles: [Nordic, Compact, Classic, Atelier, Alpine, Coastal, Studio, Heritage, Metro, Provence, Lumen, Terra, Solstice,
         Harbour, Meridian, Linea, Fjord, Bastille, Canopy, Quartz]
qualities: [Well made, Plain and sturdy, A small-batch favourite, Designed to be repaired, Hand-finished]
first_names: [Camille, Noah, Inès, Louis, Jade, Hugo, Lina, Jules, Zoé, Malo, Aïcha, Théo, Greta, Lotte, Matteo, Sofia,
              Jonas, Elif, Bram, Maëlle]
last_names: [Durand, Lefèvre, Moreau, Garnier, Rousseau, Benali, Fontaine, Mercier, Weber, Janssens, Rossi, Keller,
             Da Silva, Nguyen, Le Gall, Dubois, Schneider, Peeters, Morel, Girard]
addresses:
  - {line1: 12 rue de la Paix, postal_code: "75002", city: Paris, country: FR}
  - {line1: 48 quai des Chartrons, postal_code: "33000", city: Bordeaux, country: FR}
  - {line1: 7 place Bellecour, postal_code: "69002", city: Lyon, country: FR}
  - {line1: 23 rue Esquermoise, postal_code: "59800", city: Lille, country: FR}
  - {line1: 5 boulevard Longchamp, postal_code: "13001", city: Marseille, country: FR}
  - {line1: 31 rue du Calvaire, postal_code: "44000", city: Nantes, country: FR}
  - {line1: 16 rue des Orfèvres, postal_code: "67000", city: Strasbourg, country: FR}
  - {line1: 9 rue Neuve, postal_code: "1000", city: Bruxelles, country: BE}
  - {line1: 88 Meir, postal_code: "2000", city: Antwerpen, country: BE}
  - {line1: Torstraße 41, postal_code: "10119", city: Berlin, country: DE}
  - {line1: Schanzenstraße 7, postal_code: "20357", city: Hamburg, country: DE}
  - {line1: 14 Grand-Rue, postal_code: "1661", city: Luxembourg, country: LU}
