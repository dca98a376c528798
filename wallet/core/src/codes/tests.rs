use bdk_wallet::bitcoin::{
    Psbt,
    hashes::{Hash, sha256},
    hex::FromHex,
};
use qrcode::{EcLevel, QrCode};

use super::*;
use crate::{
    keys::ScriptKind,
    psbt,
    wallet::tests::{funded, pay},
};

/// Two inputs, two outputs, not signed (BIP174), as BlueWallet writes it in BBQr.
const PSBT: &str = "70736274ff01009a020000000258e87a21b56daf0c23be8e7070456c336f7cbaa5c8757924f545887bb2abdd750000000000ffffffff838d0427d0ec650a68aa46bb0b098aea4422c071b2ca78352a077959d07cea1d0100000000ffffffff0270aaf00800000000160014d85c2b71d0060b09c9886aeb815e50991dda124d00e1f5050000000016001400aea9a2e5f0f876a588df5546e8742d1d87008f000000000000000000";
const BBQR: [&str; 2] = [
    "B$ZP0200FMUE4KXZZ7EDBC4JQGAYCKPCIWK6FVW46U6MV672BIFFY44M6NVXMLJ5KFNKT4WVWWRXVU7KXOSQYIHQD4EJU62Z2QX3YSPFZJMOLNU3TOZ6XFML2KA4ETNHFJGLLWBLEMX5JPESMWCCSZBK",
    "B$ZP0201LD2YCA6ECFRRBOIRUNOXRAMNTPZWIR6W5PDLRAEZWK3YI7AZDZ7GLBKKGOWFXOPI5GDR6ZKLHPXIPOV5FDIZK3LH5BTYAAIA",
];
/// As Krux and others write a PSBT in a single code.
const UR: &str = "ur:crypto-psbt/hkadchjojkidjyzmadaejsaoaeaeaeadtkfnhdsrdtlfplcxgdlotarygawmndaopsurgtfsplkooncmswqdampahlvloyglaeaeaeaeaezczmzmzmaokefhhlahaeaeaeaecmaebbdleepkcewtbkgupfgooemenbftkifewtolmklugmlamtmkaeaeaeaeaecmaebbvaimzezmsrlsmnjswtoekgatvlpfbaueimvsvyhnaeaeaeaeaeadadctaevyykahaeaeaeaecmaebbtissotwsaswlmsrpwlnneskbgymyvlvecybylkoycpamaovdpydaemretynnmsaxaspkvtjtnngawfjzvysozerktyglspvtttsfnbqzytsrcfcsjksktnbkghaeaelaadaeaelaaeaeaelaaeaeaeaeaeaeaeaeaecpaoaxhlgawpsnghtiasnnfxioidktstoltyidhlhscapdlehlwkndytgyknktmeosktoncsjksktnbkghaeaelaadaeaelaaeaeaelaadaeaeaeaeaeaeaeaeaeamgrmswl";

const FORMATS: [CodeFormat; 2] = [CodeFormat::Ur, CodeFormat::Bbqr];

fn payment(kind: ScriptKind) -> Psbt {
    pay(&mut funded(kind, &[1_000_000]), 300_000).expect("built")
}

fn long_psbt() -> Vec<u8> {
    psbt::encode_binary(&payment(ScriptKind::Pkh))
}

#[test]
fn ur_and_bbqr_codes_from_other_implementations_are_decoded() {
    let psbt = Vec::<u8>::from_hex(PSBT).expect("hex");
    assert_eq!(read(&BBQR.join("\n")), Ok(psbt));
    let read_back = read(UR).expect("readable");
    assert!(psbt::decode(&read_back).is_ok());
    assert!(psbt::decode(UR.to_uppercase().as_bytes()).is_ok());
}

#[test]
fn a_psbt_round_trips_through_reordered_duplicated_and_lowercase_qr_parts() {
    let psbt = long_psbt();
    for format in FORMATS {
        let mut parts = write(&psbt, format).expect("written");
        assert!(parts.len() > 1, "{format}");
        parts.reverse();
        parts.push(parts[1].to_lowercase());
        let text = format!("\u{feff}scanned:\r\n\"{}\"\r\n", parts.join("\",\r\n  \""));
        assert!(is_scanned(&text));
        assert_eq!(read(&text).as_ref(), Ok(&psbt), "{format}");
        assert!(psbt::decode(text.as_bytes()).is_ok(), "{format}");
    }
}

#[test]
fn large_payloads_get_denser_qr_codes_up_to_the_size_limit() {
    // What cannot be compressed.
    let noise = |length: usize| -> Vec<u8> {
        let blocks = (0..length.div_ceil(32)).map(|n| sha256::Hash::hash(&n.to_le_bytes()));
        let bytes = blocks.flat_map(sha256::Hash::to_byte_array);
        bytes.take(length).collect()
    };
    for format in FORMATS {
        let short = write(&noise(3_000), format).expect("written");
        let long = write(&noise(12_000), format).expect("written");
        assert!(
            short.len() <= PREFERRED_MAX_PARTS && long.len() <= PREFERRED_MAX_PARTS,
            "{format}"
        );
        assert!(long[0].len() > short[0].len() + 100, "{format}");
        let most = match format {
            CodeFormat::Ur => 400 * MAX_PARTS - 5,
            CodeFormat::Bbqr => 560 * MAX_PARTS,
        };
        assert!(write(&noise(most), format).is_ok(), "{format}");
        let one_more = write(&noise(most + 1), format);
        assert_eq!(one_more, Err(CodeError::TooLarge), "{format}");
    }
}

#[test]
fn the_error_lists_the_missing_qr_parts() {
    for format in FORMATS {
        let mut parts = write(&long_psbt(), format).expect("written");
        let total = parts.len();
        parts.remove(1);
        let error = read(&parts.join(" ")).expect_err("incomplete");
        assert_eq!(
            error,
            CodeError::Missing {
                missing: vec![2],
                total
            }
        );
        assert_eq!(
            error.to_string(),
            format!("1 of {total} codes are missing: 2")
        );
    }
}

#[test]
fn fountain_parts_recover_missed_fragments() {
    let psbt = long_psbt();
    let fountain = Fountain::new(&psbt).expect("begins");
    let count = fountain.parts();
    let later: Vec<String> = fountain.skip(count / 2).take(4 * count).collect();
    assert_eq!(read(&later.join("\n")), Ok(psbt));
}

#[test]
fn the_fountain_sequence_matches_the_ur_crate() {
    let document: Vec<u8> = (0..1000u32).map(|n| (n * n % 251) as u8).collect();
    let parts: Vec<String> = Fountain::new(&document)
        .expect("begins")
        .take(300)
        .collect();
    assert!(parts[13].starts_with("UR:CRYPTO-PSBT/14-12/LPBABNCFAXWMCYCWSWFEFRHDGHTAJNPR"));
    // SHA-256 of what the crate `ur` 0.5.2 writes, line by line.
    let digest = sha256::Hash::hash(parts.join("\n").as_bytes()).to_string();
    let expected = "95e9146e48967701ba164a532054cff6fd84d1ae9d5489dc0e14a9c453d96c8e";
    assert_eq!(digest, expected);
    assert_eq!(read(&parts[200..].join("\n")), Ok(document));
}

#[test]
fn qr_parts_of_different_payloads_are_rejected() {
    let other = psbt::encode_binary(&payment(ScriptKind::Tr));
    for format in FORMATS {
        let (one, two) = (write(&long_psbt(), format), write(&other, format));
        let (one, two) = (one.expect("written"), two.expect("written"));
        // Nothing in BBQr says which document a code is of; it shows where two have the same place.
        let other = match format {
            CodeFormat::Ur => &two[1],
            CodeFormat::Bbqr => &two[0],
        };
        let text = format!("{}\n{other}", one[0]);
        assert_eq!(read(&text), Err(CodeError::Mixed), "{format}");
    }
    let both = format!("{UR}\n{}", BBQR[0]);
    assert_eq!(read(&both), Err(CodeError::Mixed));
}

#[test]
fn malformed_and_non_psbt_qr_codes_are_rejected() {
    for (text, code) in [
        ("ur:crypto-psbt/abc", "codes-damaged"),
        (
            "ur:crypto-seed/oyadgdstaslplabghydrpfmkbggufgludprfgmaotpiecffltnlpqdenos",
            "codes-other-kind",
        ),
        ("ur:crypto-psbt/1-2/lpadaycfadcycyamgrmswl", "codes-damaged"),
        ("B$HP00007073", "codes-damaged"),
        ("B$HP0100707", "codes-damaged"),
        ("B$HT01007073", "codes-other-kind"),
        ("B$ZP0100AAAAAAAA", "codes-damaged"),
    ] {
        let refused = read(text).expect_err(text);
        assert_eq!(refused.code(), code, "{text}: {refused}");
    }
}

#[test]
fn a_ur_part_with_an_excessive_count_or_invalid_header_is_rejected() {
    let numbered = |number: u32, count: u32, length: u32| {
        let data = minicbor::bytes::ByteArray::from([0]);
        let part = minicbor::to_vec((number, count, length, 1, data)).expect("encoded");
        let words = ::ur::bytewords::encode(&part, ::ur::bytewords::Style::Minimal);
        read(&format!("ur:crypto-psbt/{number}-{count}/{words}")).map_err(|error| error.code())
    };
    assert_eq!(numbered(0, 2, 2), Err("codes-damaged"));
    let refused = |count, length| numbered(5_000_000, count, length);
    assert_eq!(
        refused(4_000_000_000, 4_000_000_000),
        Err("codes-too-large")
    );
    assert_eq!(refused(1296, 1296), Err("codes-too-large"));
    assert_eq!(refused(1295, 1295), Err("codes-missing"));
    assert_eq!(refused(2, 1), Err("codes-damaged"));
}

#[test]
fn compression_stays_within_the_memory_of_small_signers() {
    // Random bytes shrink only by a reference to an earlier copy, and BBQr allows references of up to 1,024 bytes back.
    let noise: Vec<u8> = (0..16)
        .flat_map(|n| sha256::Hash::hash(&[n]).to_byte_array())
        .collect();
    let compressed_bytes = |distance: usize| {
        let document = [&noise[..], &vec![0; distance - noise.len()], &noise[..]].concat();
        let parts = write(&document, CodeFormat::Bbqr).expect("written");
        assert!(parts[0].starts_with("B$Z"), "{}", parts[0]);
        assert_eq!(read(&parts.join("\n")), Ok(document));
        // A part has a header of eight characters, then five bits per character.
        parts
            .iter()
            .map(|part| (part.len() - 8) * 5 / 8)
            .sum::<usize>()
    };
    assert!(compressed_bytes(600) < noise.len() * 3 / 2);
    assert!(compressed_bytes(1025) >= noise.len() * 2);
}

/// Draws codes in rows of three and saves them as PNG.
fn picture(texts: &[String]) -> Vec<u8> {
    const SCALE: usize = 4;
    let drawn = texts.iter().map(|text| {
        let code = QrCode::with_error_correction_level(text, EcLevel::L).expect("fits");
        (code.width(), code.to_colors())
    });
    let drawn: Vec<_> = drawn.collect();
    let side = drawn.iter().map(|(width, _)| width + 8).max().expect("one");
    let columns = drawn.len().min(3);
    let rows = drawn.len().div_ceil(columns);
    let (width, height) = (side * columns * SCALE, side * rows * SCALE);
    let mut pixels = vec![255u8; width * height];
    for (place, (modules, colors)) in drawn.iter().enumerate() {
        for (at, color) in colors.iter().enumerate() {
            let x = at % modules + 4 + place % columns * side;
            let y = at / modules + 4 + place / columns * side;
            for row in 0..SCALE {
                let start = (y * SCALE + row) * width + x * SCALE;
                pixels[start..start + SCALE].fill(color.select(0, 255));
            }
        }
    }
    let mut file = Vec::new();
    let size = |side| u32::try_from(side).expect("small");
    let mut encoder = png::Encoder::new(&mut file, size(width), size(height));
    encoder.set_color(png::ColorType::Grayscale);
    let mut writer = encoder.write_header().expect("written");
    writer.write_image_data(&pixels).expect("written");
    writer.finish().expect("written");
    file
}

#[test]
fn qr_codes_are_read_from_images() {
    let psbt = long_psbt();
    for format in FORMATS {
        let parts = write(&psbt, format).expect("written");
        let image = picture(&parts);
        assert!(is_image(&image));
        let text = read_image(&image).expect("readable");
        assert_eq!(read(&text).as_ref(), Ok(&psbt), "{format}");
        assert!(psbt::decode(&image).is_ok(), "{format}");
        let first = picture(&parts[..1]);
        let error = psbt::decode(&first).expect_err("one of several");
        assert_eq!(error.code(), "codes-missing");
    }
    let base64 = psbt::encode_base64(&psbt::decode(UR.as_bytes()).expect("readable"));
    assert!(psbt::decode(&picture(&[base64])).is_ok(), "a plain code");
    assert_eq!(
        read_image(b"\x89PNG\r\n\x1a\nxx").map_err(|e| e.code()),
        Err("image-invalid")
    );
}

#[test]
fn each_code_is_drawn_as_an_image_of_its_own_and_read_back() {
    let psbt = long_psbt();
    for format in FORMATS {
        let parts = write(&psbt, format).expect("written");
        let drawn = parts.iter().map(|part| draw_png(part).expect("fits"));
        let mut images: Vec<Vec<u8>> = drawn.collect();
        // A camera also makes images without a code.
        images.insert(1, picture_of_nothing());
        let text = read_images(&images).expect("readable");
        assert_eq!(read(&text).as_ref(), Ok(&psbt), "{format}");
        images.truncate(2);
        let text = read_images(&images).expect("one");
        let missing = read(&text).map_err(|error| error.code());
        assert_eq!(missing, Err("codes-missing"));
    }
    assert_eq!(read_images(&[picture_of_nothing()]), Err(CodeError::NoCode));
    let many = vec![picture_of_nothing(); MAX_IMAGES + 1];
    assert!(read_images(&many).is_err() && read_images(&many[..2]).is_err());
    let error = read_images(&[picture_of_nothing(), b"text".to_vec()]);
    assert!(matches!(error, Err(CodeError::Image(reason)) if reason.starts_with("number 2: ")));
    assert_eq!(draw_svg(&"x".repeat(3000)), Err(CodeError::TooLarge));
    assert_eq!(draw_png(&"x".repeat(3000)), Err(CodeError::TooLarge));
}

/// A white image.
fn picture_of_nothing() -> Vec<u8> {
    let mut file = Vec::new();
    let mut encoder = png::Encoder::new(&mut file, 100, 100);
    encoder.set_color(png::ColorType::Grayscale);
    let mut writer = encoder.write_header().expect("written");
    writer.write_image_data(&[255; 10_000]).expect("written");
    writer.finish().expect("written");
    file
}

#[test]
fn a_photograph_of_several_codes_is_read() {
    // Six codes of `psbt qr`, turned, blurred and with the noise of JPEG.
    let photograph = include_bytes!("../../tests/golden/codes.jpg");
    assert!(psbt::decode(photograph).is_ok());
    let half = &photograph[..photograph.len() / 2];
    assert!(psbt::decode(half).is_err(), "a damaged file");
}
