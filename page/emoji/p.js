// SPDX-License-Identifier: MIT
// See ../emoji.js.

export default `
package=📦 page_facing_up=📄 page_with_curl=📃 pager=📟 paintbrush=🖌️ pakistan=🇵🇰 palau=🇵🇼
palestinian_territories=🇵🇸 palm_down_hand=🫳 palm_tree=🌴 palm_up_hand=🫴 palms_up_together=🤲
panama=🇵🇦 pancakes=🥞 panda_face=🐼 paperclip=📎 paperclips=🖇️ papua_new_guinea=🇵🇬
parachute=🪂 paraguay=🇵🇾 parasol_on_ground=⛱️ parking=🅿️ parrot=🦜 part_alternation_mark=〽️
partly_sunny=⛅ partying_face=🥳 passenger_ship=🛳️ passport_control=🛂 pause_button=⏸️
paw_prints=🐾 pea_pod=🫛 peace_symbol=☮️ peach=🍑 peacock=🦚 peanuts=🥜 pear=🍐 pen=🖊️
pencil2=✏️ pencil=📝 penguin=🐧 pensive=😔 people_holding_hands=🧑‍🤝‍🧑 people_hugging=🫂
performing_arts=🎭 persevere=😣 person_bald=🧑‍🦲 person_curly_hair=🧑‍🦱
person_feeding_baby=🧑‍🍼 person_fencing=🤺 person_in_manual_wheelchair=🧑‍🦽
person_in_motorized_wheelchair=🧑‍🦼 person_in_tuxedo=🤵 person_red_hair=🧑‍🦰
person_white_hair=🧑‍🦳 person_with_crown=🫅 person_with_probing_cane=🧑‍🦯
person_with_turban=👳 person_with_veil=👰 peru=🇵🇪 petri_dish=🧫 philippines=🇵🇭 phone=☎️
pick=⛏️ pickup_truck=🛻 pie=🥧 pig2=🐖 pig=🐷 pig_nose=🐽 pill=💊 pilot=🧑‍✈️ pinata=🪅
pinched_fingers=🤌 pinching_hand=🤏 pineapple=🍍 ping_pong=🏓 pink_heart=🩷 pirate_flag=🏴‍☠️
pisces=♓ pitcairn_islands=🇵🇳 pizza=🍕 placard=🪧 place_of_worship=🛐 plate_with_cutlery=🍽️
play_or_pause_button=⏯️ playground_slide=🛝 pleading_face=🥺 plunger=🪠 point_down=👇
point_left=👈 point_right=👉 point_up=☝️ point_up_2=👆 poland=🇵🇱 polar_bear=🐻‍❄️ police_car=🚓
police_officer=👮 policeman=👮‍♂️ policewoman=👮‍♀️ poodle=🐩 poop=💩 popcorn=🍿 portugal=🇵🇹
post_office=🏣 postal_horn=📯 postbox=📮 potable_water=🚰 potato=🥔 potted_plant=🪴 pouch=👝
poultry_leg=🍗 pound=💷 pouring_liquid=🫗 pout=😡 pouting_cat=😾 pouting_face=🙎
pouting_man=🙎‍♂️ pouting_woman=🙎‍♀️ pray=🙏 prayer_beads=📿 pregnant_man=🫃 pregnant_person=🫄
pregnant_woman=🤰 pretzel=🥨 previous_track_button=⏮️ prince=🤴 princess=👸 printer=🖨️
probing_cane=🦯 puerto_rico=🇵🇷 punch=👊 purple_circle=🟣 purple_heart=💜 purple_square=🟪
purse=👛 pushpin=📌 put_litter_in_its_place=🚮
`;
